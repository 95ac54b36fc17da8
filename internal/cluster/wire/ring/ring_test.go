package ring

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// pair returns a writer and a reader with a capacity of size bytes.
func pair(size int) (w, r *Ring, memory []byte) {
	memory = make([]byte, HeadSize+size)
	return New(memory), New(memory), memory
}

// TestCarries runs two goroutines that sleep and wake each other, with chunks of any size.
func TestCarries(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		size := 1 + random.IntN(300)
		w, r, _ := pair(size)
		want := make([]byte, 20000)
		for i := range want {
			want[i] = byte(random.Uint32())
		}
		some, room := make(chan bool, 1), make(chan bool, 1)
		go func() {
			for rest, pieces := want, rand.New(rand.NewPCG(seed, 2)); len(rest) > 0; {
				n, wake := w.Write(rest[:min(len(rest), 1+pieces.IntN(2*size))])
				if wake {
					some <- true
				}
				if rest = rest[n:]; n == 0 && w.Full() {
					<-room
				}
			}
		}()
		var got []byte
		for len(got) < len(want) {
			b := make([]byte, 1+random.IntN(2*size))
			n, wake, err := r.Read(b)
			if err != nil {
				t.Fatal(err)
			}
			if wake {
				room <- true
			}
			if got = append(got, b[:n]...); n == 0 && r.Sleep() {
				<-some
			}
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("seed %d: not what was written", seed)
		}
	}
}

// Bytes that are read at once always pass through the same memory, which stays in the CPU caches.
func TestTakesLittleMemory(t *testing.T) {
	w, r, memory := pair(1000)
	for range 100 {
		w.Write([]byte("0123456789"))
		r.Read(make([]byte, 10))
	}
	if rest := memory[HeadSize+10:]; !bytes.Equal(rest, make([]byte, len(rest))) {
		t.Errorf("more than ten bytes are used: %q", rest)
	}
}

// FuzzHostile has a peer write arbitrary bytes into the memory. At worst, the reader gets garbage or nothing.
func FuzzHostile(f *testing.F) {
	f.Add(bytes.Repeat([]byte{0xff}, HeadSize), 10)
	f.Add([]byte{9}, 3)
	f.Fuzz(func(t *testing.T, junk []byte, n int) {
		w, r, memory := pair(16)
		w.Write([]byte("some"))
		copy(memory, junk)
		b := make([]byte, min(max(n, 0), 100))
		if n, _, err := r.Read(b); n > 16 || err != nil && n > 0 {
			t.Errorf("%d bytes, %v", n, err)
		}
		w.Write(b)
		w.Full()
		r.Sleep()
	})
}
