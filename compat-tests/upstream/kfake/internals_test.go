package kfake

// The share tests and their helpers refer to these parts of the fake broker. Only excluded tests call them.

const unsupported = "this test needs franz-go's fake broker"

type fs any

func newMemFS() fs                                             { panic(unsupported) }
func withFS(fs) Opt                                            { panic(unsupported) }
func sealBatch([]byte) []byte                                  { panic(unsupported) }
func (*Cluster) LeaderFor(string, int32) int32                 { panic(unsupported) }
func (*Cluster) MoveTopicPartition(string, int32, int32) error { panic(unsupported) }
