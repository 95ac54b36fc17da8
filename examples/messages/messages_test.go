package messages

//go:generate go tool distgen

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	gogo "github.com/gogo/protobuf/types"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/gofeaturespb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A tree has messages in all places where a value can have them.
type tree struct {
	*wrapperspb.StringValue
	promoted
	At       time.Time
	ByValue  timestamppb.Timestamp
	List     []*Opaque
	Array    [2]*emptypb.Empty
	Map      map[int][]*structpb.Value
	Pointer  **anypb.Any
	Children []*tree
}

type promoted struct{ Name string }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func object() *structpb.Struct {
	return must(structpb.NewStruct(map[string]any{"a": []any{0, "", nil, false}, "b": map[string]any{"c": 1.5}}))
}

func opaque() *Opaque { // the required id is not set, and count is set to zero
	return Opaque_builder{Count: proto.Int32(0), Children: []*Opaque{{}}, Next: Opaque_builder{Id: proto.String("x")}.Build()}.Build()
}

func fullTree() *tree {
	return &tree{
		StringValue: wrapperspb.String("embedded"), promoted: promoted{"name"}, At: time.Unix(1, 2).UTC(),
		ByValue: timestamppb.Timestamp{Seconds: 3}, List: []*Opaque{opaque(), nil, {}}, Array: [2]*emptypb.Empty{1: {}},
		Map:     map[int][]*structpb.Value{-1: {structpb.NewStructValue(object())}, 2: {}, 3: nil},
		Pointer: new(must(anypb.New(object()))), Children: []*tree{{Children: []*tree{{List: []*Opaque{}}}}, nil},
	}
}

// same compares messages as protobuf does, and all else exactly.
var same = cmp.Options{
	cmp.AllowUnexported(tree{}),
	cmp.FilterPath(func(p cmp.Path) bool { // a tree has promoted methods
		t := p.Last().Type()
		return t != reflect.TypeFor[tree]() && t != reflect.TypeFor[*tree]()
	}, protocmp.Transform()),
}

func echo[T any](_ context.Context, v T) (T, error) { return v, nil }

func emit(ctx context.Context, v *tree) error { return dist.Emit(ctx, v) }

func registered(_ context.Context, v []*Opaque) (*Opaque, error) { return v[0], nil }

func init() { dist.Register(registered) }

//dist:nodes=2
func TestCalls(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	check := func(got, want any, err error) {
		t.Helper()
		if diff := cmp.Diff(want, got, same); err != nil || diff != "" {
			t.Errorf("%T: %v\n%s", want, err, diff)
		}
	}
	all, err := dist.CallAll(ctx, c, echo[*tree], fullTree())
	check(all, []*tree{fullTree(), fullTree()}, err)
	first, err := dist.Call(ctx, c.Node(0), registered, []*Opaque{opaque()})
	check(first, opaque(), err)
	dist.Do(ctx, c.Node(0), emit, fullTree())
	dist.Serve(ctx, c.Node(1), emit, fullTree())
	for i := range 2 {
		var emitted *tree
		for emitted = range dist.Events[*tree](ctx, c.Node(i)) {
			break
		}
		check(emitted, fullTree(), nil)
	}
}

func send[T any](v T) (got T, err error) {
	if err := wire.CheckType(reflect.TypeFor[T]()); err != nil {
		return got, err
	}
	b, err := wire.Marshal(v)
	if err != nil {
		return got, err
	}
	return wire.Unmarshal[T](b)
}

func arrives[T any](t *testing.T, v T) {
	t.Helper()
	got, err := send(v)
	if diff := cmp.Diff(v, got, same); err != nil || diff != "" {
		t.Errorf("%T: %v\n%s", v, err, diff)
	}
}

func TestValues(t *testing.T) {
	unknown := new(emptypb.Empty)
	unknown.ProtoReflect().SetUnknown(must(proto.Marshal(wrapperspb.String("x"))))
	arrives(t, unknown)
	arrives(t, object())
	arrives(t, opaque())
	arrives(t, []*descriptorpb.FileOptions{{GoPackage: proto.String("")}})
	arrives(t, map[string]*tree{"a": fullTree(), "b": nil})
	if got, err := send((*Opaque)(nil)); got != nil || err != nil {
		t.Errorf("nil arrives as %v, %v", got, err)
	}
	if got, err := send(new(Opaque)); got == nil || err != nil {
		t.Errorf("an empty message arrives as %v, %v", got, err)
	}
}

// plain has the methods of a legacy message, but nothing for which it would need them.
type plain struct {
	Entries []string `protobuf:"bytes,1,rep,name=entries"`
}

func (*plain) XXX_Size() int                            { panic("called") }
func (*plain) XXX_Marshal([]byte, bool) ([]byte, error) { panic("called") }
func (*plain) XXX_Unmarshal([]byte) error               { panic("called") }

func TestLegacy(t *testing.T) {
	type both struct {
		Plain  plain
		Values []gogo.Value
	}
	want := both{plain{[]string{}}, []gogo.Value{{Kind: &gogo.Value_StringValue{StringValue: "x"}, XXX_unrecognized: []byte{15 << 3, 1}}, {}}}
	if got, err := send(want); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func refusal[T any](v T) error {
	_, err := send(v)
	return err
}

func TestRefused(t *testing.T) {
	extended := new(descriptorpb.FeatureSet)
	proto.SetExtension(extended, gofeaturespb.E_Go, new(gofeaturespb.GoFeatures))
	unparsed := new(descriptorpb.FeatureSet)
	unparsed.ProtoReflect().SetUnknown(must(proto.Marshal(extended)))
	cycle := structpb.NewListValue(new(structpb.ListValue))
	cycle.GetListValue().Values = []*structpb.Value{cycle}
	parent := new(tree)
	parent.Children = []*tree{parent}
	for _, test := range []struct {
		err  error
		want string
	}{
		{refusal(&descriptorpb.FileOptions{Features: extended}), "proto.Marshal"},
		{refusal(unparsed), "proto.Marshal"},
		{refusal(new(dynamicpb.Message)), "proto.Marshal"},
		{refusal[[]proto.Message](nil), "proto.Marshal"},
		{refusal(cycle), "contains itself"},
		{refusal(parent), "tree contains itself"},
		{refusal(wrapperspb.String("\xff")), "invalid UTF-8"},
		{refusal(struct {
			*Opaque
			lost int
		}{lost: 1}), "unexported field lost"},
	} {
		if !strings.Contains(fmt.Sprint(test.err), test.want) {
			t.Errorf("got %v, want %q", test.err, test.want)
		}
	}
}

func shown[T any](v T) string { return wire.Show(must(wire.Marshal(v)), false, diagnostics.Hide) }

func TestShow(t *testing.T) {
	secret := Opaque_builder{Id: proto.String("a"), Password: proto.String(strings.Repeat("s", 40))}.Build()
	type pair struct {
		First *Opaque
		N     int
	}
	for _, test := range []struct{ got, want string }{
		{shown(pair{secret, 7}), "{First: {id: a, password: ***}, N: 7}"},
		{shown(must(structpb.NewStruct(map[string]any{"password": "s"}))), "{password: ***}"},
		{shown(must(anypb.New(secret))), "{type_url: type.googleapis.com/messages.Opaque, value: 45 bytes}"},
		{shown(wrapperspb.Bytes(make([]byte, 1000))), "1000 bytes"},
		{shown(&descriptorpb.FileOptions{OptimizeFor: descriptorpb.FileOptions_SPEED.Enum()}), "{optimize_for: SPEED}"},
		{shown(&gogo.Value{Kind: &gogo.Value_BoolValue{}}), "false"},
		{shown(struct{ Password *gogo.StringValue }{&gogo.StringValue{Value: "s"}}), "{Password: ***}"},
	} {
		if test.got != test.want {
			t.Errorf("got  %s\nwant %s", test.got, test.want)
		}
	}
	many := &descriptorpb.SourceCodeInfo_Location{Path: make([]int32, 1<<16)}
	if got := shown(many); !strings.HasSuffix(got, "…") || strings.Contains(got, "nil") {
		t.Errorf("a long list: %s", got)
	}
}
