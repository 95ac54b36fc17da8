// Package wire is the control channel between the test side and one node:
// requests and responses, multiplexed by id over one ordered byte stream, in
// both directions at once. Locally the stream is memory that both processes have,
// beside an inherited socket pair that wakes whoever sleeps; it may as well be the
// socket alone, or a TLS connection.
//
// A frame is
//
//	length  uint32, big endian: of all that follows
//	kind    uint8: request, response, failure, cancel, notice
//	id      uint64: of the request, chosen by its sender; 0 for a notice
//	body    the rest
//
// A request's body begins with its remaining time in nanoseconds (uint64, 0:
// no deadline), the length of its method's name (uint16) and the name. So does that of a
// notice, which needs no answer, and is heard before anything that follows is read.
// Arguments and results are CBOR (RFC 8949), byte slices and strings as they are.
// A protobuf message in them has its own wire format, after a preview of its fields for Show.
package wire
