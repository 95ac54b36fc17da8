// Package historyfile encodes the histories of packages history and workload for a test's
// artifacts. It is separate from package recording because every test binary imports that package.
package historyfile

import (
	"bytes"
	"compress/gzip"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/secret"
)

// maxPlain is the number of operations above which a file is compressed.
const maxPlain = 20_000

// Encode returns the file of a history. verdict is "" if it was not checked.
func Encode(l *oplog.Log, anomalies []oplog.Anomaly, verdict string) recording.History {
	h := recording.History{Ext: ".jsonl", Verdict: verdict}
	var b bytes.Buffer // writes to a Buffer cannot fail
	if len(l.Ops) <= maxPlain {
		oplog.WriteTo(&b, withoutSecrets(l), anomalies)
	} else {
		z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
		oplog.WriteTo(z, withoutSecrets(l), anomalies)
		z.Close()
		h.Ext += ".gz"
	}
	h.Data = b.Bytes()
	// The test reports the first anomaly. The others are usually its consequences.
	if len(anomalies) > 0 && len(anomalies[0].Ops) > 0 {
		a := anomalies[0]
		from, to := l.Ops[a.Ops[0]].Call, time.Duration(0)
		for _, k := range a.Ops {
			from, to = min(from, l.Ops[k].Call), max(to, l.Ops[k].Call, l.Ops[k].Return)
		}
		h.Anomaly = &events.Event{Kind: events.Anomaly, At: from, Dur: to - from, What: a.Name, Text: a.Summary, Outcome: events.Failed}
	}
	return h
}

// withoutSecrets returns a history whose errors are masked. Its keys and values stay, so that it can be checked again.
func withoutSecrets(l *oplog.Log) *oplog.Log {
	masked := l
	for i := range l.Ops {
		if text := secret.Mask(l.Ops[i].Error); text != l.Ops[i].Error {
			if masked == l {
				masked = new(*l)
				masked.Ops = slices.Clone(l.Ops)
			}
			masked.Ops[i].Error = text
		}
	}
	return masked
}

// Faults returns the faults that have been active since a history began, with times relative to its
// start. Faults that are still active end at the current time.
func Faults(spans []fault.Span, began time.Time) (faults []oplog.Fault) {
	for _, s := range spans {
		if s.To.IsZero() {
			s.To = time.Now()
		}
		if s.To.After(began) {
			faults = append(faults, oplog.Fault{Text: s.Text, From: max(s.From.Sub(began), 0), To: s.To.Sub(began)})
		}
	}
	return faults
}
