package main

import (
	"math/rand"
	"sort"
	"syscall"
	"time"
)

const rootInode = 1

type inode struct {
	number         uint64
	mode, uid, gid uint32
	modified       time.Time
	// The name that it was last given.
	name string
	// Nil for a directory.
	content                *file
	entries, syncedEntries map[string]*inode
}

// A name in a directory and what it now refers to; nil if it was removed.
type link struct {
	directory *inode
	name      string
	target    *inode
}

// A creation, removal or rename. It reaches the disk whole or not at all.
type directoryChange struct {
	links []link
	// The inode that lost its name, if any.
	removed *inode
}

// A disk with the weakest guarantees that docs/internals/ON-DISK-FORMAT.md assumes. Syncing a file
// does not sync its name, and a direct write is no more durable than any other.
type disk struct {
	inodes     map[uint64]*inode
	lastNumber uint64
	unsynced   []directoryChange
}

func newDisk() *disk {
	d := &disk{inodes: map[uint64]*inode{}}
	d.newInode(syscall.S_IFDIR | 0o755)
	return d
}

func (d *disk) newInode(mode uint32) *inode {
	d.lastNumber++
	node := &inode{number: d.lastNumber, mode: mode, modified: time.Now()}
	if mode&syscall.S_IFMT == syscall.S_IFDIR {
		node.entries, node.syncedEntries = map[string]*inode{}, map[string]*inode{}
	} else {
		node.content = newFile()
	}
	d.inodes[node.number] = node
	return node
}

func setEntry(entries map[string]*inode, l link) {
	if l.target == nil {
		delete(entries, l.name)
	} else {
		entries[l.name] = l.target
	}
}

// The last link may replace or remove an inode.
func (d *disk) change(links ...link) {
	last := links[len(links)-1]
	d.unsynced = append(d.unsynced, directoryChange{links, last.directory.entries[last.name]})
	for _, l := range links {
		setEntry(l.directory.entries, l)
		if l.target != nil {
			l.target.name = l.name
		}
	}
}

// Whether no file system would write this change before an earlier one.
func (c directoryChange) follows(earlier directoryChange) bool {
	for _, before := range earlier.links {
		for _, l := range c.links {
			if c.removed == before.directory || l.directory == before.directory && l.name == before.name {
				return true
			}
		}
	}
	return false
}

// Writes the chosen changes, and those that they depend on.
func (d *disk) persist(isChosen func(directoryChange) bool) {
	chosen := make([]bool, len(d.unsynced))
	for index := len(chosen) - 1; index >= 0; index-- {
		chosen[index] = isChosen(d.unsynced[index])
		for later := index + 1; later < len(chosen) && !chosen[index]; later++ {
			chosen[index] = chosen[later] && d.unsynced[later].follows(d.unsynced[index])
		}
	}
	var rest []directoryChange
	for index, change := range d.unsynced {
		if !chosen[index] {
			rest = append(rest, change)
			continue
		}
		for _, l := range change.links {
			setEntry(l.directory.syncedEntries, l)
		}
	}
	d.unsynced = rest
}

func (d *disk) sync(node *inode) {
	if node.content != nil {
		node.content.sync()
		return
	}
	d.persist(func(change directoryChange) bool {
		return change.links[0].directory == node || change.links[len(change.links)-1].directory == node
	})
}

// Returns how many pages and directory changes were lost.
func (d *disk) losePower(random *rand.Rand) (pages, changes int) {
	keeps := []float64{0, 0, 0.3, 0.7, 0.95}[random.Intn(5)]
	d.persist(func(directoryChange) bool { return random.Float64() < keeps })
	changes, d.unsynced = len(d.unsynced), nil
	root := d.inodes[rootInode]
	d.inodes = map[uint64]*inode{}
	var visit func(node *inode)
	visit = func(node *inode) {
		d.inodes[node.number] = node
		if node.content != nil {
			pages += node.content.losePower(random, keeps)
			return
		}
		node.entries = map[string]*inode{}
		for _, name := range sortedKeys(node.syncedEntries) {
			child := node.syncedEntries[name]
			node.entries[name], child.name = child, name
			visit(child)
		}
	}
	visit(root)
	return pages, changes
}

func sortedKeys[Key int64 | string, Value any](values map[Key]Value) []Key {
	keys := make([]Key, 0, len(values))
	for key := range values {
		keys = append(keys, key)
	}
	sort.Slice(keys, func(a, b int) bool { return keys[a] < keys[b] })
	return keys
}
