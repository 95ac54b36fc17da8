package wire

import (
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
)

type inner struct {
	Name string
	Tags map[int][]string
}

type embedding struct {
	inner
	N *int
}

func roundTrip[T any](t *testing.T, v T) {
	t.Helper()
	if err := CheckType(reflect.TypeFor[T]()); err != nil {
		t.Errorf("CheckType(%T): %v", v, err)
	}
	b, err := Marshal(v)
	if err != nil {
		t.Errorf("Marshal(%#v): %v", v, err)
		return
	}
	got, err := Unmarshal[T](b)
	if err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("%#v arrived as %#v, %v", v, got, err)
	}
}

func TestRoundTrip(t *testing.T) {
	n := 7
	roundTrip(t, struct{}{})
	roundTrip(t, []byte("raw\x00\xf6"))
	roundTrip(t, "text\xff")
	roundTrip(t, struct{ Key string }{"key\xff"})
	roundTrip(t, map[string]string{"\xfe": "\x80"})
	roundTrip(t, []string(nil))
	roundTrip(t, []string{})
	roundTrip(t, map[int64]bool{-1: true, 1 << 40: false})
	roundTrip(t, map[[2]int]string{{1, 2}: "x"})
	roundTrip(t, embedding{inner{"a", map[int][]string{3: {"x"}}}, &n})
	roundTrip(t, []*inner{nil, {Name: "b"}})
	roundTrip(t, 3*time.Second)
	roundTrip(t, time.Date(2026, 2, 3, 4, 5, 6, 7, time.UTC))
	roundTrip(t, netip.MustParseAddrPort("127.1.2.3:80"))
	roundTrip(t, struct{ B []byte }{make([]byte, 1000)})
	roundTrip(t, struct{ A [4]byte }{[4]byte{1, 2, 3, 4}})
	roundTrip(t, *big.NewInt(1).Lsh(big.NewInt(1), 200))
	roundTrip(t, float32(1)/3)
	roundTrip(t, ownStamp{Zone: "x"})
	roundTrip(t, &pointerStamp{Zone: "x"})
	roundTrip(t, struct{ time.Time }{time.Date(2026, 2, 3, 4, 5, 6, 7, time.UTC)})
	roundTrip(t, struct {
		base
		At   struct{ time.Time } `json:"ID2"`
		Text string              `cbor:"1"`
		N    int                 `cbor:"1,keyasint"`
	}{base: base{7}, Text: "x", N: 8})
	roundTrip(t, struct {
		base `json:"base"`
		ID   int
	}{base{7}, 8})
	roundTrip(t, uint64(1<<63))
}

type small int

func (s small) IsZero() bool { return s < 5 }

// TestArrivesOtherwise has what dist.Call lists as exceptions.
func TestArrivesOtherwise(t *testing.T) {
	type fields struct {
		List  []int          `json:",omitempty"`
		Map   map[string]int `json:",omitempty"`
		Small small          `json:",omitzero"`
		Zero  *int           `json:",omitempty"`
		To    *[]int
	}
	cross := func(v, want any, got any, err error) {
		t.Helper()
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%#v arrived as %#v, %v; want %#v", v, got, err, want)
		}
	}
	in := fields{List: []int{}, Map: map[string]int{}, Small: 3, Zero: new(int), To: new([]int)}
	b, _ := Marshal(in)
	out, err := Unmarshal[fields](b)
	cross(in, fields{Zero: new(int)}, out, err)

	old := time.Date(1900, 1, 1, 0, 0, 0, 0, time.FixedZone("LMT", 19*60+32))
	b, _ = Marshal(old)
	at, err := Unmarshal[time.Time](b)
	cross(old, 32*time.Second, at.Sub(old), err)
	b, _ = Marshal(old.UTC())
	at, err = Unmarshal[time.Time](b)
	cross(old, true, at.Equal(old), err)
}

// A stamp is encoded by what it embeds.
type stamp struct {
	time.Time
	//lint:ignore U1000 what cannot cross is told by the name of a field
	zone string
}

// A halfStamp too, for time.Time has MarshalBinary besides.
type halfStamp struct {
	time.Time
	Zone string
}

func (s halfStamp) MarshalText() ([]byte, error) { return []byte(s.Zone), nil }
func (s *halfStamp) UnmarshalText([]byte) error  { return nil }

// An ownStamp is encoded by itself.
type ownStamp struct {
	time.Time
	Zone string
}

func (s ownStamp) MarshalBinary() ([]byte, error)     { return []byte(s.Zone), nil }
func (s *ownStamp) UnmarshalBinary(data []byte) error { s.Zone = string(data); return nil }

// A pointerStamp as well.
type pointerStamp struct {
	time.Time
	Zone string
}

func (s *pointerStamp) MarshalBinary() ([]byte, error)    { return []byte(s.Zone), nil }
func (s *pointerStamp) UnmarshalBinary(data []byte) error { s.Zone = string(data); return nil }

// A password is not for everybody.
type password string

func (p password) MarshalText() ([]byte, error) { return []byte("***"), nil }

type base struct{ ID int }

type other struct{ base }

type Selfish struct {
	A int
	*Selfish
}

// A value that contains itself has no end; one that is only of such a type has.
func TestContainsItself(t *testing.T) {
	type tree struct {
		Parent *tree
		Of     map[string][]*tree
		Data   []byte
	}
	leaf := &tree{Data: []byte("x")}
	roundTrip(t, tree{Of: map[string][]*tree{"a": {leaf, leaf, nil}}})
	list := &tree{}
	for range 4000 {
		list = &tree{Parent: list}
	}
	roundTrip(t, list)

	root := &tree{Of: map[string][]*tree{"a": {leaf}}}
	leaf.Parent = root
	if _, err := Marshal(root); err == nil || !strings.Contains(err.Error(), "wire.tree contains itself") {
		t.Errorf("Marshal: %v", err)
	}
	type pointer *pointer
	var p pointer
	p = &p
	if _, err := Marshal(p); err == nil {
		t.Error("a pointer to itself is taken")
	}
}

func TestCheckType(t *testing.T) {
	type recursive struct{ Next *recursive }
	if err := CheckType(reflect.TypeFor[recursive]()); err != nil {
		t.Error(err)
	}
	for _, test := range []struct {
		typ  reflect.Type
		want string
	}{
		{reflect.TypeFor[chan int](), "chan int cannot cross"},
		{reflect.TypeFor[func()](), "cannot cross"},
		{reflect.TypeFor[any](), "interface"},
		{reflect.TypeFor[error](), "interface"},
		{reflect.TypeFor[complex128](), "cannot cross"},
		{reflect.TypeFor[struct{ m sync.Mutex }](), "unexported field m"},
		{reflect.TypeFor[struct{ A []struct{ B chan int } }](), "chan int cannot cross between processes (at A.B)"},
		{reflect.TypeFor[struct {
			Secret string `json:"-"`
		}](), `field Secret tagged "-"`},
		{reflect.TypeFor[map[string]any](), "interface"},
		{reflect.TypeFor[struct {
			time.Time
			Name string
		}](), "has its MarshalBinary from an embedded field, which leaves out the field Name"},
		{reflect.TypeFor[struct {
			Name string
			*netip.AddrPort
		}](), "leaves out the field Name"},
		{reflect.TypeFor[[]stamp](), "leaves out the field zone"},
		{reflect.TypeFor[struct {
			base
			ID int
		}](), `has the field ID, which would be lost: base.ID has the name "ID", too`},
		{reflect.TypeFor[struct {
			A int `json:"x"`
			B int `cbor:"x,omitempty"`
		}](), `field B, which would be lost: A has the name "x", too`},
		{reflect.TypeFor[struct {
			A int `cbor:"1,keyasint"`
			B int `cbor:"+1,keyasint"`
		}](), `field B, which would be lost: A has the name "1", too`},
		{reflect.TypeFor[struct {
			base
			Other struct{ base }
			other
		}](), `field other.base.ID, which would be lost: base.ID has`},
		{reflect.TypeFor[Selfish](), "field Selfish, which would be lost: wire.Selfish is embedded in itself"},
		{reflect.TypeFor[struct { // neither's methods are the struct's
			time.Time
			netip.Addr
		}](), "field Time, which would be lost: time.Time is embedded, and its marshal method is used only if"},
		{reflect.TypeFor[struct{ Password password }](), "wire.password has MarshalText and no UnmarshalText, and would arrive as that method's output (at Password)"},
		{reflect.TypeFor[halfStamp](), "MarshalBinary from an embedded field, which leaves out the field Zone"},
	} {
		if err := CheckType(test.typ); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("CheckType(%v) = %v, want %q", test.typ, err, test.want)
		}
	}
}
