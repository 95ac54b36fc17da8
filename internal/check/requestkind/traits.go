package requestkind

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// A field is one aspect of a part of a request.
type field struct {
	path   string // ".Order.Op"; "" for the request itself
	aspect int    // one of the constants below, or the number of leading words of a text
}

const (
	exact = -iota
	sign
	dynamicType
	presence
)

// A trait is the value that a request has in a field.
type trait struct {
	field
	value string // with its operator: "=sell", "<0"
	few   int    // the field selects the operation if it has no more values than this
}

func (t trait) String() string { return t.path + t.value }

const (
	maxDepth = 6 // it also ends cycles
	maxWords = 4
	maxText  = 80 // bytes
	maxKeys  = 8
)

// walk calls found with the traits of v. It calls no method of the test's types.
func walk(v reflect.Value, path string, depth int, found func(trait)) {
	if depth == 0 {
		return
	}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		found(trait{field{path, exact}, "=" + strconv.FormatBool(v.Bool()), fewNames})
	case v.CanInt():
		number(v, path, strconv.FormatInt(v.Int(), 10), cmp.Compare(v.Int(), 0), found)
	case v.CanUint():
		number(v, path, strconv.FormatUint(v.Uint(), 10), cmp.Compare(v.Uint(), 0), found)
	case v.CanFloat():
		number(v, path, strconv.FormatFloat(v.Float(), 'g', -1, 64), cmp.Compare(v.Float(), 0), found)
	case kind == reflect.String:
		words(path, v.String(), found)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			walk(v.Field(i), path+"."+v.Type().Field(i).Name, depth-1, found)
		}
	case (kind == reflect.Interface || kind == reflect.Pointer) && v.IsNil():
		found(trait{field{path, presence}, "=nil", fewNames - 1}) // what a request has describes it better than what it lacks
	case kind == reflect.Interface:
		found(trait{field{path, dynamicType}, ".(" + v.Elem().Type().String() + ")", maxValues})
		walk(v.Elem(), path, depth-1, found)
	case kind == reflect.Pointer:
		found(trait{field{path, presence}, "!=nil", fewNames})
		if v.CanInterface() { // an unexported pointer may lead to shared state, as in time.Time and protocol buffers
			walk(v.Elem(), path, depth-1, found)
		}
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		words(path, string(v.Bytes()[:min(v.Len(), maxText)]), found)
	case (kind == reflect.Slice || kind == reflect.Array) && v.Len() > 0: // a command, or the first step of a batch
		walk(v.Index(0), path+"[0]", depth-1, found)
	case kind == reflect.Map && v.Type().Key().Kind() == reflect.String && v.Len() <= maxKeys:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
		for _, key := range keys {
			if name := key.String(); len(name) <= maxText && !strings.ContainsFunc(name, unicode.IsDigit) {
				walk(v.MapIndex(key), path+"."+name, depth-1, found)
			}
		}
	}
}

func number(v reflect.Value, path, text string, signum int, found func(trait)) {
	few := fewNumbers
	if v.Type().PkgPath() != "" { // probably an enumeration
		few = fewNames
	}
	found(trait{field{path, exact}, "=" + text, few})
	found(trait{field{path, sign}, [...]string{"<0", "=0", ">0"}[signum+1], 0})
}

// words finds the first words of a text such as "POST /items/17/sell". Words with digits are taken for data.
func words(path, text string, found func(trait)) {
	all := strings.FieldsFunc(text[:min(len(text), maxText)], func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit) && r != '_' && r != '-' })
	all = slices.DeleteFunc(all, func(word string) bool { return strings.ContainsFunc(word, unicode.IsDigit) })
	for n := 1; n <= min(len(all), maxWords); n++ {
		found(trait{field{path, n}, "=" + strings.Join(all[:n], " "), fewNames})
	}
}
