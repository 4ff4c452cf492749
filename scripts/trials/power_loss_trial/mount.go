package main

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/fuse"
)

// Serves a disk over FUSE, from one boot to the next power loss. The kernel passes every write on
// at once, and forgets what it has cached when the mount ends.
type mount struct {
	fuse.RawFileSystem
	server *fuse.Server
	// Called before each change. Returns false if the power is off.
	hasPower func(isLogIO bool) bool

	mutex    sync.Mutex
	disk     *disk
	listings map[uint64][]fuse.DirEntry
	handles  uint64
}

type cancel = <-chan struct{}

func mountDisk(d *disk, path string, hasPower func(isLogIO bool) bool) *mount {
	m := &mount{
		RawFileSystem: fuse.NewDefaultRawFileSystem(), hasPower: hasPower, disk: d,
		listings: map[uint64][]fuse.DirEntry{},
	}
	spawning.Lock()
	m.server = must(fuse.NewServer(m, path, &fuse.MountOptions{
		DirectMount: true, FsName: "disk", Name: "disk", MaxWrite: 128 << 10, DisableXAttrs: true,
	}))
	closeFUSEDevicesOnExec()
	spawning.Unlock()
	go m.server.Serve()
	check(m.server.WaitMount())
	return m
}

// Held to start a process or to mount a disk.
var spawning sync.Mutex

// go-fuse lets children inherit /dev/fuse. A node would then keep its own mount alive after this
// process has exited, and wait for it forever.
func closeFUSEDevicesOnExec() {
	for _, entry := range must(os.ReadDir("/proc/self/fd")) {
		if target, _ := os.Readlink("/proc/self/fd/" + entry.Name()); target == "/dev/fuse" {
			syscall.CloseOnExec(must(strconv.Atoi(entry.Name())))
		}
	}
}

func (m *mount) inspect(number uint64, body func(*inode) fuse.Status) fuse.Status {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return body(m.disk.inodes[number])
}

func (m *mount) modify(number uint64, body func(*inode) fuse.Status) fuse.Status {
	return m.inspect(number, func(node *inode) fuse.Status {
		if !m.hasPower(strings.HasSuffix(node.name, ".log")) {
			return fuse.EIO
		}
		return body(node)
	})
}

func describe(node *inode, attributes *fuse.Attr) fuse.Status {
	*attributes = fuse.Attr{Ino: node.number, Mode: node.mode, Nlink: 1, Blksize: pageSize}
	attributes.Uid, attributes.Gid = node.uid, node.gid
	attributes.SetTimes(&node.modified, &node.modified, &node.modified)
	if node.content != nil {
		attributes.Size = uint64(node.content.size)
		attributes.Blocks = (attributes.Size + 511) / 512
	}
	return fuse.OK
}

func describeEntry(node *inode, entry *fuse.EntryOut) fuse.Status {
	if node == nil {
		return fuse.ENOENT
	}
	entry.NodeId = node.number
	return describe(node, &entry.Attr)
}

func (m *mount) Lookup(_ cancel, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return m.inspect(in.NodeId, func(directory *inode) fuse.Status {
		return describeEntry(directory.entries[name], out)
	})
}

func (m *mount) GetAttr(_ cancel, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	return m.inspect(in.NodeId, func(node *inode) fuse.Status { return describe(node, &out.Attr) })
}

// Owner and mode reach the disk at once.
func (m *mount) SetAttr(_ cancel, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return m.modify(in.NodeId, func(node *inode) fuse.Status {
		if size, isSet := in.GetSize(); isSet {
			node.content.resize(int64(size))
		}
		if mode, isSet := in.GetMode(); isSet {
			node.mode = node.mode&syscall.S_IFMT | mode
		}
		if uid, isSet := in.GetUID(); isSet {
			node.uid = uid
		}
		if gid, isSet := in.GetGID(); isSet {
			node.gid = gid
		}
		return describe(node, &out.Attr)
	})
}

func (m *mount) create(parent uint64, name string, mode uint32, out *fuse.EntryOut) fuse.Status {
	return m.modify(parent, func(directory *inode) fuse.Status {
		node := m.disk.newInode(mode)
		m.disk.change(link{directory, name, node})
		return describeEntry(node, out)
	})
}

func (m *mount) Create(_ cancel, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return m.create(in.NodeId, name, syscall.S_IFREG|in.Mode&0o7777, &out.EntryOut)
}

func (m *mount) Mkdir(_ cancel, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return m.create(in.NodeId, name, syscall.S_IFDIR|in.Mode&0o7777, out)
}

func isNonEmptyDirectory(node *inode) bool { return node != nil && len(node.entries) > 0 }

func (m *mount) Unlink(_ cancel, in *fuse.InHeader, name string) fuse.Status {
	return m.modify(in.NodeId, func(directory *inode) fuse.Status {
		if isNonEmptyDirectory(directory.entries[name]) {
			return fuse.Status(syscall.ENOTEMPTY)
		}
		m.disk.change(link{directory, name, nil})
		return fuse.OK
	})
}

func (m *mount) Rmdir(c cancel, in *fuse.InHeader, name string) fuse.Status {
	return m.Unlink(c, in, name)
}

func (m *mount) Rename(_ cancel, in *fuse.RenameIn, name, newName string) fuse.Status {
	return m.modify(in.NodeId, func(from *inode) fuse.Status {
		to := m.disk.inodes[in.Newdir]
		if isNonEmptyDirectory(to.entries[newName]) {
			return fuse.Status(syscall.ENOTEMPTY)
		}
		m.disk.change(link{from, name, nil}, link{to, newName, from.entries[name]})
		return fuse.OK
	})
}

func (m *mount) Open(cancel, *fuse.OpenIn, *fuse.OpenOut) fuse.Status { return fuse.OK }

// ENOSYS makes the kernel stop asking, so that close(2) never waits for this process.
func (m *mount) Flush(cancel, *fuse.FlushIn) fuse.Status { return fuse.ENOSYS }

func (m *mount) Read(_ cancel, in *fuse.ReadIn, buffer []byte) (fuse.ReadResult, fuse.Status) {
	status := m.inspect(in.NodeId, func(node *inode) fuse.Status {
		buffer = node.content.read(buffer[:in.Size], int64(in.Offset))
		return fuse.OK
	})
	return fuse.ReadResultData(buffer), status
}

func (m *mount) Write(_ cancel, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	write := func(node *inode) fuse.Status {
		node.content.write(data, int64(in.Offset))
		node.modified = time.Now()
		return fuse.OK
	}
	// Filling a file is one step, or most losses would hit the zeroing of a segment.
	if len(data) >= 64<<10 && in.Offset > 0 {
		return uint32(len(data)), m.inspect(in.NodeId, write)
	}
	return uint32(len(data)), m.modify(in.NodeId, write)
}

func (m *mount) Fallocate(_ cancel, in *fuse.FallocateIn) fuse.Status {
	if in.Mode != 0 {
		return fuse.ENOTSUP
	}
	return m.modify(in.NodeId, func(node *inode) fuse.Status {
		if end := int64(in.Offset + in.Length); end > node.content.size {
			node.content.resize(end)
		}
		return fuse.OK
	})
}

func (m *mount) Fsync(_ cancel, in *fuse.FsyncIn) fuse.Status {
	return m.modify(in.NodeId, func(node *inode) fuse.Status {
		if ignoredSyncs == nil || !ignoredSyncs.MatchString(node.name) {
			m.disk.sync(node)
		}
		return fuse.OK
	})
}

func (m *mount) FsyncDir(c cancel, in *fuse.FsyncIn) fuse.Status { return m.Fsync(c, in) }

func (m *mount) OpenDir(_ cancel, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return m.inspect(in.NodeId, func(directory *inode) fuse.Status {
		m.handles++
		out.Fh = m.handles
		for _, name := range sortedKeys(directory.entries) {
			node := directory.entries[name]
			entry := fuse.DirEntry{Name: name, Mode: node.mode, Ino: node.number}
			m.listings[out.Fh] = append(m.listings[out.Fh], entry)
		}
		return fuse.OK
	})
}

// An entry without attributes makes the kernel look the name up.
func (m *mount) ReadDirPlus(_ cancel, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return m.inspect(in.NodeId, func(*inode) fuse.Status {
		for _, entry := range m.listings[in.Fh][in.Offset:] {
			attributes := out.AddDirLookupEntry(entry)
			if attributes == nil {
				break
			}
			*attributes = fuse.EntryOut{}
		}
		return fuse.OK
	})
}

func (m *mount) ReleaseDir(in *fuse.ReleaseIn) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	delete(m.listings, in.Fh)
}

func (m *mount) StatFs(_ cancel, _ *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	const blocks = 16 << 30 / pageSize
	*out = fuse.StatfsOut{
		Blocks: blocks, Bfree: blocks, Bavail: blocks, Bsize: pageSize, Frsize: pageSize, NameLen: 255,
	}
	return fuse.OK
}
