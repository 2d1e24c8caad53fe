package procs

import "bytes"

// lines is a writer that calls onLine for each line, without the newline.
type lines struct {
	onLine func(line string)
	rest   []byte
}

func (l *lines) Write(b []byte) (int, error) {
	l.rest = append(l.rest, b...)
	for {
		line, rest, ended := bytes.Cut(l.rest, []byte("\n"))
		if !ended {
			return len(b), nil
		}
		l.onLine(string(line))
		l.rest = bytes.Clone(rest)
	}
}
