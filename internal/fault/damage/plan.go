// Package damage flips bits in the files of a directory and truncates them, as a failing disk does.
//
// [Open] finds the files and where their data is, [FlipBits] and [Truncate] choose the damage and are
// pure, and [Dir.Apply] does it. Nothing outside the directory is read or changed.
package damage

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/plural"
)

// A File is a regular file that may be damaged.
type File struct {
	Name string // relative to the directory, with slashes
	Size int64
	Data []Extent // in order, without holes and preallocated space
	// Blank says that the file has only zeros. Data is then all that is not a hole.
	Blank bool
	Zeros int64 // how many bytes at the end of Data are zero
}

// An Extent is the bytes of a file from the offset From up to, but not including, To.
type Extent struct{ From, To int64 }

// A Plan is the damage to one file: Bits are flipped or, if there are none, it is truncated.
type Plan struct {
	File    string
	Bits    []int64 // ascending; 8*offset + bit, where bit 0 is the least significant
	Size    int64   // after the truncation
	Removed int64   // bytes, without the preallocated space at the end
	Zeros   int64   // if only zeros are removed: the number of zeros that the data ended in
}

// Hits returns the bits that the plan flips, or the bytes that it removes.
func (p Plan) Hits() int64 { return int64(len(p.Bits)) + p.Removed }

// String names the file and the offsets: "db at offset 17 (xor 0x08)".
func (p Plan) String() string {
	if len(p.Bits) == 0 {
		removed := plural.Of(int(p.Removed), "byte") + " removed"
		if p.Zeros > 0 {
			removed += fmt.Sprintf(", only zeros: they may be padding, which starts at offset %d", p.Size+p.Removed-p.Zeros)
		}
		return fmt.Sprintf("%s at offset %d (%s)", p.File, p.Size, removed)
	}
	var places []string
	for offset, mask := range p.masks() {
		places = append(places, fmt.Sprintf("offset %d (xor %#02x)", offset, mask))
	}
	return p.File + " at " + some(places)
}

// masks yields each byte to change, by its offset, with the bits to flip.
func (p Plan) masks() iter.Seq2[int64, byte] {
	return func(yield func(int64, byte) bool) {
		var mask byte
		for i, bit := range p.Bits {
			if mask |= 1 << (bit % 8); i+1 < len(p.Bits) && p.Bits[i+1]/8 == bit/8 {
				continue
			}
			if !yield(bit/8, mask) {
				return
			}
			mask = 0
		}
	}
}

// ErrNoFile is wrapped by the errors that say why no file can be damaged as requested.
var ErrNoFile = errors.New("no file to damage")

// FlipBits chooses a file, and n distinct bits of its data. With an offset, the bits are in the fewest possible bytes starting at
// that offset, whatever those bytes contain.
func FlipBits(files []File, n int64, offset *int64, seed uint64) (Plan, error) {
	length := (n + 7) / 8
	want := plural.Of(int(length), "byte") + " of data"
	if offset != nil {
		want = fmt.Sprintf("%s at offset %d", plural.Of(int(length), "byte"), *offset)
	}
	fit, err := choices(files, want, func(f *File) bool {
		if offset == nil {
			return total(f.Data) >= length
		}
		f.Data = []Extent{{*offset, *offset + length}}
		return *offset <= f.Size-length
	})
	if err != nil {
		return Plan{}, err
	}
	r := rand.New(rand.NewPCG(seed, 0))
	f := fit[r.IntN(len(fit))]
	p := Plan{File: f.Name, Bits: sample(r, n, 8*total(f.Data))}
	data, before := f.Data, int64(0) // before counts the bits in the extents that have been skipped
	for i, bit := range p.Bits {
		for ; bit-before >= 8*total(data[:1]); data = data[1:] {
			before += 8 * total(data[:1])
		}
		p.Bits[i] = 8*data[0].From + bit - before
	}
	return p, nil
}

// Truncate chooses a file, and cuts it n bytes before the end of its data, or before an offset.
// Of the segments of a log it considers only the last.
func Truncate(files []File, n int64, offset *int64, seed uint64) (Plan, error) {
	want := "any data"
	if offset != nil {
		want = fmt.Sprintf("data beyond offset %d", max(*offset-n, 0))
	}
	cut := func(f *File) Plan {
		end := f.Data[len(f.Data)-1].To
		size := max(*cmp.Or(offset, &end)-n, 0)
		p := Plan{File: f.Name, Size: size, Removed: end - size}
		if p.Removed <= f.Zeros {
			p.Zeros = f.Zeros
		}
		return p
	}
	fit, err := choices(files, want, func(f *File) bool { return len(f.Data) > 0 && cut(f).Removed > 0 })
	if err != nil {
		return Plan{}, err
	}
	fit = lastSegments(fit)
	return cut(&fit[rand.New(rand.NewPCG(seed, 0)).IntN(len(fit))]), nil
}

// choices returns copies of the files that fit; blank ones only if there are no others.
func choices(files []File, want string, fits func(*File) bool) (fit []File, err error) {
	var sizes []string
	for _, f := range files {
		sizes = append(sizes, fmt.Sprintf("%s (%d of %s are data)", f.Name, total(f.Data), plural.Of(int(f.Size), "byte")))
		if fits(&f) {
			fit = append(fit, f)
		}
	}
	if fit == nil {
		return nil, fmt.Errorf("%w: none that matches has %s: %s", ErrNoFile, want, some(sizes))
	}
	if slices.ContainsFunc(fit, func(f File) bool { return !f.Blank }) {
		fit = slices.DeleteFunc(fit, func(f File) bool { return f.Blank })
	}
	return fit, nil
}

// lastSegments keeps only the highest-numbered file among numbered files with the same directory and extension. Modification
// times would also identify the newest file, but they differ between runs, and damage changes them.
func lastSegments(files []File) (last []File) {
	const digits = "0123456789"
	logs := make(map[string]int) // the index in last
	for _, f := range files {
		dir, name := path.Split(f.Name)
		log := f.Name
		if strings.ContainsAny(name, digits) {
			log = dir + "/" + strings.TrimRight(path.Ext(name), digits)
		}
		if i, ok := logs[log]; !ok {
			logs[log], last = len(last), append(last, f)
		} else if cmp.Or(len(f.Name)-len(last[i].Name), strings.Compare(f.Name, last[i].Name)) > 0 { // 9 before 10
			last[i] = f
		}
	}
	return last
}

// sample returns n distinct numbers below limit, ascending, by Floyd's algorithm.
func sample(r *rand.Rand, n, limit int64) []int64 {
	chosen := make(map[int64]bool, n)
	for top := limit - n; top < limit; top++ {
		pick := r.Int64N(top + 1)
		if chosen[pick] {
			pick = top
		}
		chosen[pick] = true
	}
	return slices.Sorted(maps.Keys(chosen))
}

func total(extents []Extent) (bytes int64) {
	for _, e := range extents {
		bytes += e.To - e.From
	}
	return bytes
}

// some lists names, and only the first few if there are many.
func some(names []string) string {
	const most = 30
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
