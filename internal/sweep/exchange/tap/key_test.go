package tap

import (
	"encoding/binary"
	"strconv"
	"strings"
	"testing"
)

// The keys are those that release c6e1504b prints in its replay commands for these requests.
func TestReleasedKeys(t *testing.T) {
	message := func(kind, body string) string { return kind + query(body)[1:] }
	insert := message("P", "\x00INSERT INTO files VALUES ($1)") + message("B", "\x00\x00"+strings.Repeat("x", 10000)) + message("E", "")
	const produce = "\x00\x00\x00\x02\x00\x00\x00\x01\x00\x03kgo\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x04jobs"
	exchanges := []struct{ request, key string }{
		{query("-- name: GetUser :one\nSELECT " + columns + " FROM users WHERE id = 'g0123456789a'"), "e9194c5d.0.1"},
		{query(`SELECT "id", "name" FROM "users"`), "f25cefa6.0.1"},
		{query(`SELECT "id", "name" FROM "suppliers" FOR UPDATE`), "f25cefa6.0.2"},
		{query("BEGIN; CALL place('g0123456789a'); COMMIT"), "b4fd7bb8.0.1"},
		{strings.Repeat(insert, 3) + "S\x00\x00\x00\x04", "274dabf3.0.1"},
		{"\x14\x00\x00\x00\x16SELECT token FROM b", "02349595.0.1"},
		{"POST /oauth/token" + end, "6e321e10.0.1"},
		{"POST /oauth/revoke" + end, "6e321e10.0.2"},
		{"PUT /users/ann%40example.com HTTP/1.1\r\nContent-Length: 12\r\n\r\nID", "0052ac8a.0.1"},
		{resp("get", "user:ann@example.com"), "5fd67ab5.0.1"},
		{resp("xreadgroup", "group", "g", "me", "streams", "jobs", ">"), "2ad0f209.0.1"},
		{string(binary.BigEndian.AppendUint32(nil, uint32(len(produce)))) + produce, "df9527a5.0.1"},
		{"put ID:ann@example.com\n", "f04b348f.0.1"},
	}
	var steps []string
	for i, e := range exchanges {
		steps = append(steps, strconv.Itoa(i)+"|"+e.request+"|")
	}
	r, _ := play(NewTap(apiAndDB), nil, steps)
	s, err := NewScript([]*Recording{r})
	if err != nil || len(s.Turns) != len(exchanges) {
		t.Fatalf("got %+v, %v; want one turn for each request", s, err)
	}
	for i, e := range exchanges {
		turn := s.Turns[i]
		key, _ := ParseKey(e.key)
		if found := s.Find(key); len(found) == 0 || found[0] != turn {
			t.Errorf("%s does not find %q", e.key, turn.Label())
		}
		for text, want := range map[string]bool{turn.Label(): true, "swordfish": false} {
			if turn.LabelContains(text) != want {
				t.Errorf("%q: LabelContains(%q) is not %v", turn.Label(), text, want)
			}
		}
	}
}
