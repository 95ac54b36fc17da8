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
const originRelease = 4

// codelessRelease is the last originRelease whose crash points had no code. Its origins still repeat their trials.
const codelessRelease = 3

// The limits of an origin, in bytes: as it is saved, and as JSON. The names of crash points have much in common, so they compress well.
const (
	maxOrigin = faultplan.MaxSize / 2
	maxSpec   = 32 << 20
)

// encodeOrigin returns the origin of a plan that a spec has drawn, or "" if that is too large.
func encodeOrigin(spec trial.Spec, drawn faultplan.Plan) string {
	spec.Name = ""
	spec.Known = nil
	spec.Keep = false
	spec.Discard = false
	text, _ := json.Marshal(spec) // plain data
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression) // a valid level
	w.Write(text)
	w.Close()
	origin := checksum(originRelease, drawn.Masked()) + base64.RawURLEncoding.EncodeToString(packed.Bytes())
	if len(text) > maxSpec || len(origin) > maxOrigin {
		return ""
	}
	return origin
}

// decodeOrigin returns the spec that has drawn a plan. It reports false if there is none, or if the plan has changed since.
func decodeOrigin(p faultplan.Plan) (spec trial.Spec, ok bool) {
	release := originRelease
	if strings.HasPrefix(p.Origin, fmt.Sprint(codelessRelease, ".")) {
		release, spec.NoCode = codelessRelease, true
	}
	text, ok := strings.CutPrefix(p.Origin, checksum(release, p.Masked()))
	if !ok { // an earlier release has not masked it
		text, ok = strings.CutPrefix(p.Origin, checksum(release, p))
	}
	if !ok {
		return spec, false
	}
	r := flate.NewReader(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(text)))
	err := json.NewDecoder(io.LimitReader(r, maxSpec)).Decode(&spec)
	return spec, err == nil
}

// checksum begins the origin of a plan. Pass the plan with its secrets masked, as its file has it.
func checksum(release int, p faultplan.Plan) string {
	p.Origin = ""
	p.Fingerprint = ""
	return fmt.Sprintf("%d.%08x", release, crc32.ChecksumIEEE([]byte(p.Key())))
}
