module pgqueue-gateway/compat-tests/clients/go-records

go 1.26.0
