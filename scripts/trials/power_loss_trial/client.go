package main

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

// The CA changes during a run, and the nodes verify each other's certificates anyway.
var web = &http.Client{
	Timeout: 5 * time.Second,
	Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 8,
	},
}

// Sends requests as root, or anonymously if there is no password.
type client struct{ password string }

func clientWithPasswordIn(path string) client {
	password, err := os.ReadFile(path)
	if err != nil {
		fail("root's password is lost: %v", err)
	}
	return client{strings.TrimSpace(string(password))}
}

// The status is 0 if there was no response.
func (c client) send(h *host, method, path string, body []byte) (int, []byte) {
	request := must(http.NewRequest(method, "https://"+h.address+":7379"+path, bytes.NewReader(body)))
	if c.password != "" {
		request.SetBasicAuth("root", c.password)
	}
	response, err := web.Do(request)
	if err != nil {
		return 0, []byte(err.Error())
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, []byte(err.Error())
	}
	return response.StatusCode, content
}

// Repeats a request until the node grants it. Fails if the node has stopped or takes a minute.
func (c client) insist(h *host, method, path string) []byte {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		status, body := c.send(h, method, path, nil)
		switch {
		case status == http.StatusOK:
			return body
		case h.nodeStopped.Load():
			fail("the node on %v has stopped", h)
		case time.Now().After(deadline):
			fail("%v does not serve %s %s: %d %s", h, method, path, status, body)
		}
	}
}

// Checks that each node is ready, with TLS and authentication.
func (c client) awaitNodes(hosts []*host) {
	for _, h := range hosts {
		c.insist(h, "GET", "/v1/kv?prefix=none")
		c.insist(h, "GET", "/readyz")
		if status, _ := (client{}).send(h, "GET", "/v1/kv?prefix=none", nil); status == http.StatusOK {
			fail("%v serves a request without authentication", h)
		}
	}
}

// Checks that a node has the given keys, which all begin with the prefix.
func (c client) requireKeys(h *host, prefix string, keys []string) {
	var page struct {
		More  bool
		Items []struct{ Key string }
	}
	check(json.Unmarshal(c.insist(h, "GET", "/v1/kv?limit=10000&prefix="+prefix), &page))
	if page.More {
		check(fmt.Errorf("more than one page of keys under %s", prefix))
	}
	found := map[string]bool{}
	for _, item := range page.Items {
		found[item.Key] = true
	}
	for _, key := range keys {
		if !found[key] {
			fail("%v has lost the acknowledged write of %s", h, key)
		}
	}
}
