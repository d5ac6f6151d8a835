package kfake

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A control sees a request before the server does. If it returns true, its response or error replaces the server's
// response, and the control is removed unless it has called KeepControl.
type control = func(kmsg.Request) (kmsg.Response, error, bool)

// proxy forwards requests to a single broker, and advertises its own address in place of the broker's.
type proxy struct {
	listener net.Listener
	broker   string

	mutex    sync.Mutex
	controls map[int16][]control
	keep     bool
}

// Fault fails the first request that has one of Keys and that When accepts.
type Fault struct {
	Keys []kmsg.Key
	Err  *kerr.Error
	When func(kmsg.Request) bool
}

func startProxy(broker string) (*proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &proxy{listener: listener, broker: broker, controls: make(map[int16][]control)}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(client)
		}
	}()
	return p, nil
}

// ControlKey adds a control for the requests of one API.
func (p *proxy) ControlKey(key int16, c control) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.controls[key] = append(p.controls[key], c)
}

// KeepControl keeps the running control after it has handled a request. Only a control may call it.
func (p *proxy) KeepControl() { p.keep = true }

// Fault returns when the fault has been injected, so that a test cannot finish without it. Only ConsumerGroupHeartbeat
// is supported.
func (p *proxy) Fault(fault Fault) {
	if !slices.Equal(fault.Keys, []kmsg.Key{kmsg.ConsumerGroupHeartbeat}) {
		panic("faults are supported only for ConsumerGroupHeartbeat")
	}
	injected := make(chan struct{})
	p.ControlKey(kmsg.ConsumerGroupHeartbeat.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		if !fault.When(request) {
			return nil, nil, false
		}
		close(injected)
		response := kmsg.NewPtrConsumerGroupHeartbeatResponse()
		response.ErrorCode = fault.Err.Code
		return response, nil, true
	})
	select {
	case <-injected:
	case <-time.After(patience):
		panic("no request matched the fault")
	}
}

// serve forwards one request at a time, until either side disconnects.
func (p *proxy) serve(client net.Conn) {
	defer client.Close()
	broker, err := net.Dial("tcp", p.broker)
	if err != nil {
		return
	}
	defer broker.Close()
	for err == nil {
		err = p.exchange(client, broker)
	}
}

func (p *proxy) exchange(client, broker net.Conn) error {
	frame, err := readFrame(client)
	if err != nil {
		return err
	}
	request, correlationID, err := decodeRequest(frame)
	if err != nil {
		return err
	}
	if response, err, handled := p.intercept(request); handled {
		if err != nil {
			return err
		}
		response.SetVersion(request.GetVersion())
		return writeResponse(client, correlationID, response)
	}
	if err := writeFrame(broker, frame); err != nil {
		return err
	}
	if produce, ok := request.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		return nil
	}
	if frame, err = readFrame(broker); err != nil {
		return err
	}
	if key := kmsg.Key(request.Key()); key != kmsg.Metadata && key != kmsg.FindCoordinator {
		return writeFrame(client, frame)
	}
	response, err := decodeResponse(request, frame)
	if err != nil {
		return err
	}
	p.advertise(response)
	return writeResponse(client, correlationID, response)
}

func (p *proxy) intercept(request kmsg.Request) (kmsg.Response, error, bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	controls := p.controls[request.Key()]
	for i, c := range controls {
		p.keep = false
		if response, err, handled := c(request); handled {
			if !p.keep {
				p.controls[request.Key()] = slices.Delete(controls, i, i+1)
			}
			return response, err, true
		}
	}
	return nil, nil, false
}

func (p *proxy) advertise(response kmsg.Response) {
	address := p.listener.Addr().(*net.TCPAddr)
	host, port := address.IP.String(), int32(address.Port)
	switch response := response.(type) {
	case *kmsg.MetadataResponse:
		for i := range response.Brokers {
			response.Brokers[i].Host, response.Brokers[i].Port = host, port
		}
	case *kmsg.FindCoordinatorResponse:
		response.Host, response.Port = host, port
		for i := range response.Coordinators {
			response.Coordinators[i].Host, response.Coordinators[i].Port = host, port
		}
	}
}

func decodeRequest(frame []byte) (request kmsg.Request, correlationID int32, err error) {
	reader := kbin.Reader{Src: frame}
	request = kmsg.RequestForKey(reader.Int16())
	request.SetVersion(reader.Int16())
	correlationID = reader.Int32()
	reader.NullableString() // client ID
	if request.IsFlexible() {
		kmsg.SkipTags(&reader)
	}
	return request, correlationID, request.ReadFrom(reader.Src)
}

func decodeResponse(request kmsg.Request, frame []byte) (kmsg.Response, error) {
	reader := kbin.Reader{Src: frame}
	reader.Int32() // correlation ID
	response := request.ResponseKind()
	if response.IsFlexible() {
		kmsg.SkipTags(&reader)
	}
	return response, response.ReadFrom(reader.Src)
}

func writeResponse(client net.Conn, correlationID int32, response kmsg.Response) error {
	header := kbin.AppendInt32(nil, correlationID)
	if response.IsFlexible() {
		header = append(header, 0) // no tagged fields
	}
	return writeFrame(client, response.AppendTo(header))
}

func readFrame(connection net.Conn) ([]byte, error) {
	var size uint32
	if err := binary.Read(connection, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(connection, frame)
	return frame, err
}

func writeFrame(connection net.Conn, frame []byte) error {
	_, err := connection.Write(append(kbin.AppendInt32(nil, int32(len(frame))), frame...))
	return err
}
