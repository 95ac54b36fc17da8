// Package messages tests protobuf messages as arguments and results. It is here because dist's own
// module must not require protobuf. opaque.pb.go comes from
//
//	protoc --go_out=. --go_opt=paths=source_relative,default_api_level=API_OPAQUE opaque.proto
package messages
