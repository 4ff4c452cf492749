package main

import "math/rand"

const pageSize = 4096

type page = [pageSize]byte

// A file's content as the page cache has it, and what the disk has instead.
type file struct {
	size, syncedSize int64
	// A missing page is all zeros. A page is never changed in place.
	pages map[int64]*page
	// The pages changed since the last sync, with their content at that sync.
	dirty map[int64]*page
}

func newFile() *file {
	return &file{pages: map[int64]*page{}, dirty: map[int64]*page{}}
}

func contentOf(p *page) (content page) {
	if p != nil {
		content = *p
	}
	return content
}

func (f *file) store(number int64, content page) {
	if content == (page{}) {
		delete(f.pages, number)
	} else {
		stored := content
		f.pages[number] = &stored
	}
}

func (f *file) change(number int64, content page) {
	old := f.pages[number]
	if content == contentOf(old) {
		return
	}
	if _, isDirty := f.dirty[number]; !isDirty {
		f.dirty[number] = old
	}
	f.store(number, content)
}

func (f *file) read(into []byte, offset int64) []byte {
	if offset >= f.size {
		return nil
	}
	if rest := f.size - offset; rest < int64(len(into)) {
		into = into[:rest]
	}
	for done := 0; done < len(into); {
		at := offset + int64(done)
		content := contentOf(f.pages[at/pageSize])
		done += copy(into[done:], content[at%pageSize:])
	}
	return into
}

func (f *file) write(data []byte, offset int64) {
	for len(data) > 0 {
		content := contentOf(f.pages[offset/pageSize])
		count := copy(content[offset%pageSize:], data)
		f.change(offset/pageSize, content)
		data, offset = data[count:], offset+int64(count)
	}
	if offset > f.size {
		f.size = offset
	}
}

func (f *file) resize(size int64) {
	for _, number := range sortedKeys(f.pages) {
		if kept := size - number*pageSize; kept < pageSize {
			var content page
			if kept > 0 {
				copy(content[:kept], f.pages[number][:])
			}
			f.change(number, content)
		}
	}
	f.size = size
}

func (f *file) sync() {
	f.dirty, f.syncedSize = map[int64]*page{}, f.size
}

// Keeps each unsynced page, and the new size, with the given probability. A kept page may be torn:
// new up to some byte, and old after it. Returns the number of pages that were not kept whole.
func (f *file) losePower(random *rand.Rand, keeps float64) (lost int) {
	for _, number := range sortedKeys(f.dirty) {
		content, written := contentOf(f.dirty[number]), contentOf(f.pages[number])
		switch {
		case random.Float64() >= keeps:
		case random.Intn(4) == 0:
			copy(content[:random.Intn(pageSize)], written[:])
		default:
			content = written
		}
		if content != written {
			lost++
		}
		f.store(number, content)
	}
	if random.Float64() >= keeps {
		f.size = f.syncedSize
	}
	f.resize(f.size)
	f.sync()
	return lost
}
