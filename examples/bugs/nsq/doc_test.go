// Package nsq searches nsqd 1.3.0 for lost messages. The search fails: nsqd keeps a message that it has sent
// to a consumer in memory only, so a kill before the consumer has finished it loses the message.
//
//	DIST_EXPLORE=2m go test -v -timeout=0
//
// With NSQ_FAULTS=pause, the same search passes.
package nsq

//go:generate go tool distgen
