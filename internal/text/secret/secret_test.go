package secret

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// learn makes variables the only known secrets, for one test.
func learn(t testing.TB, env ...string) {
	before := Known()
	t.Cleanup(func() { known.Store(&before) })
	known.Store(nil)
	Learn(env...)
}

var samples = []struct{ text, want string }{ // want is "" if the text stays
	{`dial postgres://app:pw@db:5432/app?sslmode=disable: refused`, `dial postgres://app:***@db:5432/app?sslmode=disable: refused`},
	{`redis://:p@ss@cache`, `redis://:***@cache`},
	{`parse "amqp://app:a/b#c@mq/": invalid port`, `parse "amqp://app:***@mq/": invalid port`},
	{`nats://a:b@h1,nats://c:d@h2`, `nats://a:***@h1,nats://c:***@h2`},
	{`https://ghp0123456789abcdef@example.com`, `https://***@example.com`},
	{`open postgres://app:hunt…`, `open postgres://app:***…`},
	{`open app:p:w@tcp(db:3306)/app`, `open app:***@tcp(db:3306)/app`},
	{`host=db password=pw dbname=app`, `host=db password=*** dbname=app`},
	{`host=db password='a b' dbname=app`, `host=db password='***' dbname=app`},
	{`Server=db;Password=pw;Database=app`, `Server=db;Password=***;Database=app`},
	{`Post "http://pay/charge?n=1&api_key=abc": EOF`, `Post "http://pay/charge?n=1&api_key=***": EOF`},
	{`{"url":"/a?n=1\u0026token=abc\u0026m=2"}`, `{"url":"/a?n=1\u0026token=***\u0026m=2"}`},
	{`GET /a?X-Amz-Signature=0123456789abcdef0123: 403`, `GET /a?X-Amz-Signature=***: 403`},
	{`level=info token=Zm9vYmFyYmF6 n=1`, `level=info token=*** n=1`},
	{`http://node-1:8080/users/a@example.com http://[::1]:80/a@b http://node-1:80… ssh://git@example.com:22/a`, ""},
	{`GET /kv?key=user-12 key=a token=42 PWD=/home/me/src`, ""},
	{`TestLogin/password=empty: if password==want {`, ""},

	{`the key Qx7Lm2Rt5Vb8 was refused`, `the key *** was refused`},
	{`the key Qx7Lm2Rt5…`, `the key ***…`},
	{`/hook/a%2Bb%22c1234 and "a+b\"c1234"`, `/hook/*** and "***"`},
	{`role app, with s3cr3t/value`, `role app, with ***`},
	{`MIIEvQIBADANBgkq`, `***`},
	{`1 true postgres 86400000 /etc/app/key.json 127.0.0.1:9000 ordinary-value`, ""},
}

func learnSamples(t testing.TB) {
	learn(t, "API_KEY=Qx7Lm2Rt5Vb8", `hook_token=a+b"c1234`, "DATABASE_URL=postgres://app:s3cr3t%2Fvalue@db", "TLS_KEY=BEGIN\nMIIEvQIBADANBgkq\nEND",
		"USE_AUTH=1", "HAS_SECRET=true", "POSTGRES_PASSWORD=postgres", "TOKEN_TTL=86400000", "CREDENTIALS=/etc/app/key.json", "AUTH_ADDR=127.0.0.1:9000",
		"MODE=ordinary-value")
}

func TestMask(t *testing.T) {
	learnSamples(t)
	for _, s := range samples {
		got := Mask(s.text)
		if want := cmp.Or(s.want, s.text); got != want || Mask(got) != got {
			t.Errorf("%s:\n got %s\nthen %s\nwant %s", s.text, got, Mask(got), want)
		}
	}
	if got, want := MaskAll(`Get "http://a/b?n=1&who=me#top": x=1`), `Get "http://a/b?n=***&who=***#top": x=1`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSame(t *testing.T) {
	for text, want := range map[string]bool{"pg://app:pw@db?n=1": true, "pg://app:***@db?n=1": true, "pg://app:pw@cache?n=1": false, "pg://app:": false} {
		if masked := "pg://app:***@db?n=***"; Same(masked, text) != want || Same(text, masked) != want {
			t.Errorf("%s: want %t", text, want)
		}
	}
}

func TestMaskFields(t *testing.T) {
	const format = `{"key":"?token=a","error":"\"?token=%s\"","more":{"tried":["ok","?token=%[1]s"],"test":"?token=a"}}`
	if got, want := MaskFields(fmt.Appendf(nil, format, "a"), "error", "tried"), fmt.Sprintf(format, Placeholder); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEarlySecretsAreNotForgotten(t *testing.T) {
	learn(t, "API_KEY=Qx7Lm2Rt5Vb8")
	for i := range 2 * maxKnown {
		Learn(fmt.Sprintf("TOKEN=of-trial-%04d", i))
	}
	if got := Mask(fmt.Sprintf("Qx7Lm2Rt5Vb8 of-trial-%04d", 2*maxKnown-1)); got != "*** ***" || len(Known()) > maxKnown {
		t.Errorf("got %q, with %d values", got, len(Known()))
	}
}

const plainLine = `2030/01/01 12:00:00 level=info msg="applied entry" term=3 index=1207 leader=http://127.0.0.1:7000/raft`

func TestPlainTextIsNotCopied(t *testing.T) {
	learnSamples(t)
	if n := testing.AllocsPerRun(10, func() { Mask(plainLine) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkMask(b *testing.B) {
	learnSamples(b)
	for b.Loop() {
		Mask(plainLine)
	}
}

func FuzzMask(f *testing.F) {
	learnSamples(f)
	for _, s := range samples {
		f.Add(s.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got := MaskAll(text)
		if strings.Contains(got, "Qx7Lm2Rt5Vb8") || !strings.Contains(text, "*") && !Same(got, text) {
			t.Errorf("%q became %q", text, got)
		}
	})
}

func TestLearnArguments(t *testing.T) {
	LearnArguments("server", "--requirepass", "Zebra7Horse", "--admin-token=Otter9Whale", "--token-file", "Tiger3Moose", "--name", "Camel5Llama", "-db=pg://u:Bison2Eagle@h")
	const text = "Zebra7Horse Otter9Whale Tiger3Moose Camel5Llama Bison2Eagle"
	if got, want := Mask(text), "*** *** Tiger3Moose Camel5Llama ***"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
