package job

import "testing"

func TestAbridgerKeepsWhatBecomesOfEachTest(t *testing.T) {
	var a Abridger
	a.Keep([]byte("\x16=== RUN   TestA\nfirst\n"))
	a.Skip([]byte("noise\nno newline\x16--- PASS: TestA (0.00s)\n\x16=== RUN   TestB\n\x16 binary\n\x1b\x16=== quoted\n"))
	got := string(a.Keep([]byte("last\n")))
	const want = "\x16=== RUN   TestA\nfirst\n… 16 bytes, which a replay shows\n\x16--- PASS: TestA (0.00s)\n\x16=== RUN   TestB\n… 22 bytes, which a replay shows\nlast\n"
	if got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
