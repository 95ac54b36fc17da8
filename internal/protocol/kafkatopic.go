package protocol

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"sync"
)

// This file finds the topics of Kafka's requests.

// topicNames has the names of topics by their IDs, which is all that newer requests carry. Clients look those up on another
// connection, so all parsers share the map. IDs are random, and so do not collide between clusters.
var topicNames = struct {
	sync.Mutex
	byID map[string]string
}{byID: make(map[string]string)}

const topicIDSize = 16

// A topic has either a name or an ID.
type topic struct{ name, id string }

type topicSet map[topic]bool

// String lists the names that are known by now.
func (s topicSet) String() string {
	topicNames.Lock()
	defer topicNames.Unlock()
	var names []string
	for t := range s {
		if name := cmp.Or(t.name, topicNames.byID[t.id]); name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// A kafkaReader reads the fields of a message, which may be cut short. Beyond its end, all fields are empty.
type kafkaReader struct {
	b        []byte
	version  int
	flexible bool // lengths are varints, and structures end with tagged fields
}

func (r *kafkaReader) take(n int) []byte {
	if n > len(r.b) {
		r.b = nil
		return nil
	}
	field := r.b[:n]
	r.b = r.b[n:]
	return field
}

// since takes a field of n bytes that was added in some version.
func (r *kafkaReader) since(version, n int) []byte {
	if r.version < version {
		return nil
	}
	return r.take(n)
}

func (r *kafkaReader) varint() int {
	n, size := binary.Uvarint(r.b)
	if size <= 0 || n > kafkaMaxSize {
		r.b = nil
		return 0
	}
	r.take(size)
	return int(n)
}

// length reads a length that has size bytes unless the message is flexible. That of null is 0.
func (r *kafkaReader) length(size int) int {
	if r.flexible {
		return max(r.varint()-1, 0)
	}
	return natural(r.take(size))
}

// natural decodes a signed integer, and returns 0 for a negative one.
func natural(b []byte) (n int) {
	if len(b) > 0 && int8(b[0]) < 0 {
		return 0
	}
	for _, c := range b {
		n = n<<8 | int(c)
	}
	return n
}

func (r *kafkaReader) text() string { return string(r.take(r.length(2))) }

func (r *kafkaReader) skipTags() {
	if !r.flexible {
		return
	}
	for n := r.varint(); n > 0 && len(r.b) > 0; n-- {
		r.varint()
		r.take(r.varint())
	}
}

// begin skips the end of the header, given the first version of the API that is flexible.
func (r *kafkaReader) begin(flexibleSince int) {
	r.flexible = r.version >= flexibleSince
	r.skipTags()
}

// each reads an array of structures.
func (r *kafkaReader) each(read func()) {
	for n := r.length(4); n > 0 && len(r.b) > 0; n-- {
		read()
		r.skipTags()
	}
}

// topics reads an array of topics.
func (r *kafkaReader) topics(idsSince int, skipPartition func()) topicSet {
	set := make(topicSet)
	r.each(func() {
		if r.version >= idsSince {
			set[topic{id: string(r.take(topicIDSize))}] = true
		} else {
			set[topic{name: r.text()}] = true
		}
		r.each(skipPartition)
	})
	return set
}

func (r *kafkaReader) produce() topicSet {
	r.begin(9)
	if r.version >= 3 {
		r.text() // transactional_id
	}
	r.take(2 + 4) // acks, timeout_ms
	return r.topics(13, func() {
		r.take(4)           // index
		r.take(r.length(4)) // records
	})
}

// fetch also reports whether the request continues a session, and so lists only what has changed.
func (r *kafkaReader) fetch() (topics topicSet, incremental bool) {
	r.begin(12)
	if r.version < 15 {
		r.take(4) // replica_id
	}
	r.take(4 + 4) // max_wait_ms, min_bytes
	r.since(3, 4) // max_bytes
	r.since(4, 1) // isolation_level
	r.since(7, 4) // session_id
	epoch := natural(r.since(7, 4))
	topics = r.topics(13, func() {
		r.take(4 + 8 + 4) // partition, fetch_offset, partition_max_bytes
		r.since(5, 8)     // log_start_offset
		r.since(9, 4)     // current_leader_epoch
		r.since(12, 4)    // last_fetched_epoch
	})
	return topics, epoch > 0
}

func (r *kafkaReader) offsetCommit() topicSet {
	r.begin(8)
	r.text() // group_id
	if r.version >= 1 {
		r.take(4) // generation_id
		r.text()  // member_id
	}
	if r.version >= 7 {
		r.text() // group_instance_id
	}
	if r.version < 5 {
		r.since(2, 8) // retention_time_ms
	}
	return r.topics(10, func() {
		r.take(4 + 8) // partition_index, committed_offset
		r.since(6, 4) // committed_leader_epoch
		if r.version == 1 {
			r.take(8) // commit_timestamp
		}
		r.text() // committed_metadata
	})
}

// metadataWithIDs is the first version of Metadata whose response has the IDs of topics.
const metadataWithIDs = 10

// learnTopics adds the topics of such a response to topicNames.
func learnTopics(response []byte) {
	topicNames.Lock()
	defer topicNames.Unlock()
	r := kafkaReader{b: response, flexible: true}
	r.take(4 + 4) // the size, correlation_id
	r.skipTags()
	r.take(4) // throttle_time_ms
	r.each(func() {
		r.take(4) // node_id
		r.text()  // host
		r.take(4) // port
		r.text()  // rack
	})
	r.text()  // cluster_id
	r.take(4) // controller_id
	r.each(func() {
		r.take(2) // error_code
		name := r.text()
		if id := r.take(topicIDSize); id != nil && name != "" {
			remember(topicNames.byID, string(id), name)
		}
		r.take(1) // is_internal
		r.each(func() {
			r.take(2 + 4 + 4 + 4) // error_code, partition_index, leader_id, leader_epoch
			for range 3 {         // replica_nodes, isr_nodes, offline_replicas
				r.take(4 * min(r.length(4), len(r.b)))
			}
		})
		r.take(4) // topic_authorized_operations
	})
}
