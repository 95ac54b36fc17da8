package sim

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// This file encodes faultplan.Plan.Origin.
//
// A trial that draws its steps aims them as it goes, by what the search has learned. A replay injects the same faults, but not at
// the same microseconds, and so would lose a rare failure. The origin of a plan is the Spec that has drawn it. It means something
// only to the same binary, so an origin that cannot be read, or is of another release, is ignored.

// originRelease begins an origin. It is raised with the first change after a release that makes a Spec draw other steps.
const originRelease = 3

// maxOrigin limits a Spec as JSON, in bytes.
const maxOrigin = faultplan.MaxSize / 2

// encodeOrigin returns the origin of a plan that a spec has drawn, or "" if that is too large.
func encodeOrigin(spec trial.Spec, drawn faultplan.Plan) string {
	spec.Name = ""
	spec.Known = nil
	spec.Keep = false
	spec.Discard = false
	text, _ := json.Marshal(spec) // plain data
	if len(text) > maxOrigin {
		return ""
	}
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression) // a valid level
	w.Write(text)
	w.Close()
	return checksum(drawn) + base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

// decodeOrigin returns the spec that has drawn a plan. It reports false if there is none, or if the plan has changed since.
func decodeOrigin(p faultplan.Plan) (spec trial.Spec, ok bool) {
	text, ok := strings.CutPrefix(p.Origin, checksum(p))
	if !ok { // an earlier release has not masked it
		text, ok = strings.CutPrefix(p.Origin, unmaskedChecksum(p))
	}
	if !ok {
		return spec, false
	}
	r := flate.NewReader(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(text)))
	err := json.NewDecoder(io.LimitReader(r, maxOrigin)).Decode(&spec)
	return spec, err == nil
}

// checksum is the same for a plan and for its file, in which secrets are masked.
func checksum(p faultplan.Plan) string { return unmaskedChecksum(p.Masked()) }

func unmaskedChecksum(p faultplan.Plan) string {
	p.Origin = ""
	p.Fingerprint = ""
	return fmt.Sprintf("%d.%08x", originRelease, crc32.ChecksumIEEE([]byte(p.Key())))
}
