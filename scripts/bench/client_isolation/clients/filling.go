package main

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync/atomic"
)

// The data is in several prefixes, because a gRPC message holds at most 2 GiB.
const parts = 4

// fill writes values of many sizes until the cluster is at its memory limit.
func (c *client) fill(name string) object {
	var size, keys atomic.Int64
	values := randomBytes(1 << 20)
	untilRejected(32, func(worker, turn int) error {
		key := fmt.Sprint("noisy/", turn%parts, "/", name, "/", worker, "/", turn)
		value := values[:len(values)>>(turn/parts%8)]
		for {
			err := c.send(put(key, value))
			if err == nil {
				size.Add(int64(len(value)))
				keys.Add(1)
				return nil
			}
			// Overload and elections only slow the writers down.
			if strings.Contains(err.Error(), "memory_full") || strings.Contains(err.Error(), "dial") {
				return err
			}
		}
	})
	return object{"bytes": size.Load(), "keys": keys.Load()}
}

var cursorField = regexp.MustCompile(`"cursor":"([^"]*)"`)

// listAll reads everything that `fill` wrote.
func (c *client) listAll() object {
	var total int64
	for part := 0; part < parts; part++ {
		for cursor := ""; ; {
			var page bytes.Buffer
			output := io.Writer(&page)
			if usesEtcd() {
				output = io.Discard
			}
			size, err := c.copy(list(fmt.Sprint("noisy/", part, "/"), cursor), output)
			count(err)
			total += size
			found := cursorField.FindSubmatch(page.Bytes())
			if found == nil {
				break
			}
			cursor = string(found[1])
		}
	}
	return object{"bytes": total}
}
