package columns

import "testing"

func TestString(t *testing.T) {
	table := Table{Heads: []string{"a writer", "a reader"}}
	table.Add("1", 0, "takes 62µs to write a rather long line")
	table.Add("2", 1, "reads it")
	for width, want := range map[int]string{
		0: `      a writer                                a reader
   1  takes 62µs to write a rather long line
   2                                          reads it`,
		44: `      a writer                      a reader
   1  takes 62µs to write a rather long line
   2                                reads it`,
		20: `      a writer          a reader
   1  takes 62µs to write a rather long line
   2                    reads it`,
	} {
		if table.Width = width; table.String() != want {
			t.Errorf("with the width %d:\n%s\nwant:\n%s", width, table, want)
		}
	}
}
