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

	{`{"msg":"calling","token":"Zm9vYmFy-1","n":1}`, `{"msg":"calling","token":"***","n":1}`},
	{`{ "client_secret" : "a\"b c", "Password": "x" }`, `{ "client_secret" : "***", "Password": "***" }`},
	{`body="{\"accessToken\":\"Zm9vYmFy-1\",\"n\":1}"`, `body="{\"accessToken\":\"***\",\"n\":1}"`},
	{`{'api_key': 'abc'} {"password":1234}`, `{'api_key': '***'} {"password":***}`},
	{`{"token":"` + strings.Repeat("eyJ0", 500) + `"}`, `{"token":"***"}`},
	{`{"token":"Zm9vYmFy-1…`, `{"token":"***…`},
	{`Authorization: Bearer abc`, `Authorization: Bearer ***`},
	{`> proxy-authorization: basic dTpw== (sent)`, `> proxy-authorization: basic *** (sent)`},
	{`map[Accept:[*/*] Authorization:[Basic dTpw] X-Api-Key:[k1]]`, `map[Accept:[*/*] Authorization:[Basic ***] X-Api-Key:[***]]`},
	{`{"Authorization":["Basic dTpw"]}`, `{"Authorization":["Basic ***"]}`},
	{`http.Header{"Authorization":[]string{"Basic dTpw"}}`, `http.Header{"Authorization":[]string{"Basic ***"}}`},
	{`authorization=Basic dTpw n=1`, `authorization=Basic *** n=1`},
	{`Authorization: Digest username="a", response="b"`, `Authorization: Digest ***`},
	{`sent Bearer eyJhbGciOi.e30.c2ln to it`, `sent Bearer *** to it`},
	{"Cookie: a=b; session=c\r\nHost: x", "Cookie: ***\r\nHost: x"},
	{`config: {User:ci Password:pw} &{Token:Zm9vYmFy-1 N:1}`, `config: {User:ci Password:***} &{Token:*** N:1}`},
	{`{password:p;w"1 token:Zm9vYmFy-1}`, `{password:*** token:***}`},
	{`main.Config{User:"ci", Password:"a b"}`, `main.Config{User:"ci", Password:"***"}`},
	{"db:\n  password: open sesame\n  token: Zm9vYmFy-1 # new\n  port: 1", "db:\n  password: ***\n  token: *** # new\n  port: 1"},
	{`12:00:00 password: sesame`, `12:00:00 password: ***`},
	{`logging in with password: hunter2 as ci`, `logging in with password: *** as ci`},
	{`password = "pw" secret=abc password="a\"b"`, `password = "***" secret=*** password="***"`},
	{`aws_secret_access_key = wJalrXUtnFEMI/K7MDENG`, `aws_secret_access_key = ***`},
	{`invalid password: too short; read token: unexpected EOF; get secret: 404 Not Found; bad password: EOF`, ""},
	{`Access denied (using password: YES); authorization: authentication required; refresh token: http://idp-1/token: EOF`, ""},
	{`token_test.go:12: TestToken: node-1:8080 secret:8200 /etc/secret: denied GET token:user-12345`, ""},
	{`{Token:42 Password: Host:db Secret:<nil>} {"token":1234567890123,"password":"","hasSecret":true,"tokens":"17 left of 20"}`, ""},
	{`stale fencing token: 1234567890123456, a bearer token is required, token := next(lease1), token = tokens[i+1]`, ""},
	{`return grant{Token: lease.lastToken}`, ""},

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
		got := MaskAlike(s.text)
		if want := cmp.Or(s.want, s.text); got != want || MaskAlike(got) != got {
			t.Errorf("%s:\n got %s\nthen %s\nwant %s", s.text, got, MaskAlike(got), want)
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

func TestMaskOtherFields(t *testing.T) {
	const format = `{"name":"?token=a","log":["ok","{\"password\":\"%s\"}"]}`
	if got, want := MaskOtherFields(fmt.Appendf(nil, format, "a"), "name"), fmt.Sprintf(format, Placeholder); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEarlySecretsAreNotForgotten(t *testing.T) {
	learn(t, "API_KEY=Qx7Lm2Rt5Vb8")
	for i := range 2 * maxKnown {
		Learn(fmt.Sprintf("TOKEN=of-trial-%04d", i))
	}
	if got := MaskAlike(fmt.Sprintf("Qx7Lm2Rt5Vb8 of-trial-%04d", 2*maxKnown-1)); got != "*** ***" || len(Known()) > maxKnown {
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
	if got, want := MaskAlike(text), "*** *** Tiger3Moose Camel5Llama ***"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDifferentSecretsStayDifferent(t *testing.T) {
	const text = "got password=one, want password=two, and had password=one"
	if got, want := Mask(text), "got password=***, want password=***2, and had password=***"; got != want || Mask(got) != got {
		t.Errorf("got %q, and then %q; want %q", got, Mask(got), want)
	}
	if got := MaskAll(text); strings.Contains(got, "2") {
		t.Errorf("a stored text has a number: %q", got)
	}
	var m Masker
	if got := m.Mask("password=one") + m.Mask(" password=two"); got != "password=*** password=***2" {
		t.Errorf("two lines are %q", got)
	}
}

func TestNameOfAPackageIsNoSecret(t *testing.T) {
	const path = "example.com/payment-service/billing-engine"
	Learn("SONAR_PROJECT_KEY=payment-service")
	Disclose(path)
	Learn("OTHER_PROJECT_KEY=billing-engine")
	if got := Mask(path); got != path {
		t.Errorf("got %q", got)
	}
}
