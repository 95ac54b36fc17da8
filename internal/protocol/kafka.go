package protocol

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"strings"
)

// kafka parses the headers and topics of Kafka's protocol. It refuses nothing: each version of each response has its errors elsewhere.
// See https://kafka.apache.org/protocol.
type kafka struct {
	waiting map[uint32]kafkaCall // by correlation ID
	fetched topicSet             // the topics of the fetch session
}

type kafkaCall struct {
	request     *Request
	namesTopics bool // the response has their names and IDs
}

const (
	kafkaHeaderSize = 14 // the size of the rest, the API's key and version, the correlation ID, and the length of the client's ID
	kafkaMaxSize    = 1 << 30
)

// kafkaAPIs names the requests of ordinary clients, by key.
var kafkaAPIs = [...]string{
	0: "Produce", 1: "Fetch", 2: "ListOffsets", 3: "Metadata", 8: "OffsetCommit", 9: "OffsetFetch", 10: "FindCoordinator",
	11: "JoinGroup", 12: "Heartbeat", 13: "LeaveGroup", 14: "SyncGroup", 15: "DescribeGroups", 16: "ListGroups",
	17: "SaslHandshake", 18: "ApiVersions", 19: "CreateTopics", 20: "DeleteTopics", 21: "DeleteRecords", 22: "InitProducerId",
	23: "OffsetForLeaderEpoch", 24: "AddPartitionsToTxn", 25: "AddOffsetsToTxn", 26: "EndTxn", 28: "TxnOffsetCommit",
	32: "DescribeConfigs", 36: "SaslAuthenticate", 37: "CreatePartitions", 42: "DeleteGroups", 68: "ConsumerGroupHeartbeat",
	71: "GetTelemetrySubscriptions", 72: "PushTelemetry", 76: "ShareGroupHeartbeat", 78: "ShareFetch", 79: "ShareAcknowledge",
	127: "",
}

func newKafka() parser { return &kafka{waiting: make(map[uint32]kafkaCall)} }

// kafkaHeader checks the fixed part of a request's header. end is where the client's ID ends.
func kafkaHeader(b []byte) (size, end int, ok bool) {
	be := binary.BigEndian
	size, end = 4+int(be.Uint32(b)), kafkaHeaderSize+max(0, int(int16(be.Uint16(b[12:]))))
	return size, end, end <= min(size, window) && size <= kafkaMaxSize && int(be.Uint16(b[4:])) < len(kafkaAPIs) && be.Uint16(b[6:]) < 32
}

// beginsKafka needs a client's ID, or an ApiVersions: many protocols begin with a length and some small numbers.
func beginsKafka(b []byte) bool {
	if len(b) < kafkaHeaderSize {
		return false
	}
	_, end, ok := kafkaHeader(b)
	return ok && end <= len(b) && isPrintable(b[kafkaHeaderSize:end]) && (end > kafkaHeaderSize || kafkaAPIs[b[5]] == "ApiVersions")
}

func (p *kafka) request(b []byte) frame {
	if len(b) < kafkaHeaderSize {
		return short
	}
	size, end, ok := kafkaHeader(b)
	if !ok {
		return confused
	}
	message, ok := head(b, size)
	if !ok {
		return short
	}
	api := cmp.Or(kafkaAPIs[b[5]], fmt.Sprint("Kafka API ", b[5]))
	r := named(api, "", message[end:])
	r.Ping = strings.HasSuffix(api, "Heartbeat") || strings.Contains(api, "Telemetry")
	r.Settles = strings.HasSuffix(api, "OffsetCommit") || api == "EndTxn" || api == "ShareAcknowledge"
	body := &kafkaReader{b: message[end:], version: int(b[7])}
	r.Commands[0].Topic = p.topics(api, body).String()
	call := kafkaCall{request: r, namesTopics: api == "Metadata" && body.version >= metadataWithIDs}
	remember(p.waiting, binary.BigEndian.Uint32(b[8:]), call)
	return opening(size, r)
}

// topics returns the topics of a request that writes, reads or settles messages.
func (p *kafka) topics(api string, body *kafkaReader) topicSet {
	switch api {
	case "Produce":
		return body.produce()
	case "OffsetCommit":
		return body.offsetCommit()
	case "Fetch":
		topics, incremental := body.fetch()
		if incremental {
			maps.Copy(topics, p.fetched)
		}
		p.fetched = topics
		return topics
	}
	return nil
}

func (p *kafka) reply(b []byte) frame {
	if len(b) < 8 {
		return short
	}
	size, id := binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])
	call, ok := p.waiting[id]
	if !ok || size < 4 || size > kafkaMaxSize {
		return confused
	}
	if call.namesTopics {
		response, ok := whole(b, 4+int(size))
		if !ok {
			return short
		}
		learnTopics(response)
	}
	delete(p.waiting, id)
	return frame{size: 4 + int(size), of: call.request}
}
