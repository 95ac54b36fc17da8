package protocol

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
)

// amqp parses AMQP 0-9-1, as RabbitMQ speaks it. It refuses nothing: a message that the broker never saw would shift the
// numbers of all later confirmations. See https://www.rabbitmq.com/amqp-0-9-1-protocol.
type amqp struct{ channels map[uint16]*amqpChannel }

type amqpChannel struct {
	asked     *Request // the last method that has a reply
	published *Request
	received  *Request // what the broker's content belongs to

	deliveries map[string]string // the exchange and the routing key of each message that is not settled, by its tag
}

const (
	amqpGreeting   = "AMQP\x00\x00\x09\x01"
	amqpHeaderSize = 7 // the frame's type, its channel, and the size of its payload
	amqpTagSize    = 8
	amqpFrameEnd   = 0xce
)

// The types of frames.
const (
	amqpMethod    = 1
	amqpContent   = 2
	amqpBody      = 3
	amqpHeartbeat = 8
)

// amqpMethods names the methods that begin an exchange, by 1000 times their class plus their number.
var amqpMethods = map[int]string{
	10_011: "connection.start-ok", 10_031: "connection.tune-ok", 10_040: "connection.open", 10_050: "connection.close", 10_051: "connection.close-ok",
	20_010: "channel.open", 20_040: "channel.close", 20_041: "channel.close-ok",
	40_010: "exchange.declare", 40_020: "exchange.delete", 40_030: "exchange.bind", 40_040: "exchange.unbind",
	50_010: "queue.declare", 50_020: "queue.bind", 50_030: "queue.purge", 50_040: "queue.delete", 50_050: "queue.unbind",
	60_010: "basic.qos", 60_020: "basic.consume", 60_030: "basic.cancel", 60_040: "basic.publish", 60_050: "basic.return",
	60_060: "basic.deliver", 60_070: "basic.get", 60_080: "basic.ack", 60_090: "basic.reject", 60_110: "basic.recover", 60_120: "basic.nack",
	85_010: "confirm.select", 90_010: "tx.select", 90_020: "tx.commit", 90_030: "tx.rollback",
}

func newAMQP() parser { return &amqp{make(map[uint16]*amqpChannel)} }

func beginsAMQP(b []byte) bool {
	f, measured := readAMQP(b)
	return bytes.HasPrefix(b, []byte(amqpGreeting)) || 0 < measured.size && measured.size <= window && amqpMethods[f.method] != ""
}

type amqpFrame struct {
	kind    byte
	channel uint16
	method  int    // see amqpMethods
	body    []byte // of a method, its arguments
}

// readAMQP reads a frame. The second result has its size, or is short or confused.
func readAMQP(b []byte) (f amqpFrame, _ frame) {
	if len(b) < amqpHeaderSize {
		return f, short
	}
	length := binary.BigEndian.Uint32(b[3:])
	if f.kind, f.channel = b[0], binary.BigEndian.Uint16(b[1:]); length > 1<<28 || f.kind != amqpHeartbeat && (f.kind < amqpMethod || f.kind > amqpBody) {
		return f, confused
	}
	size := amqpHeaderSize + int(length) + 1
	b, ok := head(b, size)
	switch {
	case !ok:
		return f, short
	case len(b) == size && b[size-1] != amqpFrameEnd:
		return f, confused
	}
	if f.body = b[amqpHeaderSize : len(b)-1]; f.kind == amqpMethod && len(f.body) >= 4 {
		f.method, f.body = 1000*int(binary.BigEndian.Uint16(f.body))+int(binary.BigEndian.Uint16(f.body[2:])), f.body[4:]
	}
	return f, frame{size: size}
}

func (p *amqp) channel(id uint16) *amqpChannel {
	if p.channels[id] == nil {
		p.channels[id] = &amqpChannel{deliveries: make(map[string]string)}
	}
	return p.channels[id]
}

// amqpNames returns n short strings that follow skip other bytes.
func amqpNames(b []byte, skip, n int) string {
	var names []string
	for b = b[min(skip, len(b)):]; len(names) < n && len(b) > 0 && int(b[0]) < len(b); b = b[1+int(b[0]):] {
		names = append(names, string(b[1:1+int(b[0])]))
	}
	return strings.Join(names, " ")
}

// amqpTag returns the tag of a delivery that follows skip other bytes.
func amqpTag(b []byte, skip int) string {
	return string(b[min(skip, len(b)):min(skip+amqpTagSize, len(b))])
}

func (p *amqp) request(b []byte) frame {
	if bytes.HasPrefix(b, []byte(amqpGreeting)) {
		p.channel(0).asked = named("connect", "", nil)
		return opening(len(amqpGreeting), p.channel(0).asked)
	}
	f, result := readAMQP(b)
	if result.size <= 0 || f.kind == amqpHeartbeat {
		return result
	}
	c, name := p.channel(f.channel), cmp.Or(amqpMethods[f.method], fmt.Sprintf("AMQP method %d.%d", f.method/1000, f.method%1000))
	switch class, _, _ := strings.Cut(name, "."); {
	case f.kind != amqpMethod:
		return frame{size: result.size, of: c.published}
	case name == "basic.publish":
		if result = withContent(b, result.size, f.channel); result.size <= 0 {
			return result
		}
		c.published = named(name, amqpNames(f.body, 2, 2), b[:min(result.size, window)])
		return opening(result.size, c.published)
	case name == "basic.ack", name == "basic.nack", name == "basic.reject":
		tag := amqpTag(f.body, 0)
		command := Command{Verb: name, Topic: c.deliveries[tag]}
		delete(c.deliveries, tag)
		return opening(result.size, &Request{Commands: []Command{command}, Settles: true})
	case class == "exchange", class == "queue", name == "basic.consume", name == "basic.get":
		c.asked = named(name, amqpNames(f.body, 2, 1), f.body)
		if strings.HasSuffix(name, "bind") { // the destination, the source and the routing key
			c.asked.Commands[0].Topic = amqpNames(f.body, 2, 3)
		}
	default:
		c.asked = named(name, "", nil)
	}
	return opening(result.size, c.asked)
}

// withContent measures a method of the given size together with its content header and the first frame of its body, unless
// another channel's frame comes in between.
func withContent(b []byte, size int, channel uint16) frame {
	for _, kind := range []byte{amqpContent, amqpBody} {
		if size >= window {
			break
		}
		f, next := readAMQP(b[size:])
		if next.size <= 0 {
			return next
		}
		if f.kind != kind || f.channel != channel {
			break
		}
		if size += next.size; len(f.body) < 12 || binary.BigEndian.Uint64(f.body[4:]) == 0 { // the body is empty
			break
		}
	}
	return frame{size: size}
}

func (p *amqp) reply(b []byte) frame {
	f, result := readAMQP(b)
	if result.size <= 0 || f.kind == amqpHeartbeat {
		return result
	}
	c := p.channel(f.channel)
	switch name := amqpMethods[f.method]; {
	case f.kind != amqpMethod:
	case name == "basic.deliver" && len(f.body) > 0: // the consumer's tag, the delivery's, and a flag come first
		tagAt := 1 + int(f.body[0])
		route := amqpNames(f.body, tagAt+amqpTagSize+1, 2)
		remember(c.deliveries, amqpTag(f.body, tagAt), route)
		c.received, result.opens = named(name, route, nil), true
	case name == "basic.ack", name == "basic.nack", name == "basic.return":
		c.received = c.published
	default:
		c.received = c.asked
	}
	result.of = c.received
	return result
}
