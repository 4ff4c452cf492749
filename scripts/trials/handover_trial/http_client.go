package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

type object map[string]any

// httpClient sends each request exactly once. net/http's Transport would hide failures: it repeats
// some requests, and notices when the server closes an idle connection.
type httpClient struct {
	endpoint   string
	tls        *tls.Config
	header     http.Header
	timeout    time.Duration
	keepAlive  bool
	connection net.Conn
}

// statusError is a complete response with a status other than 2xx.
type statusError struct {
	status         int
	location, text string
}

func (e statusError) Error() string { return e.text }

func hasStatus(err error, status int) bool {
	response, isResponse := err.(statusError)
	return isResponse && response.status == status
}

// httpClient opens a connection for each request, as the restricted user.
func (c *cluster) httpClient(endpoint string) *httpClient {
	h := &httpClient{endpoint: endpoint, tls: c.tls, header: http.Header{}, timeout: requestTimeout}
	if c.userToken != "" {
		h.header.Set("Authorization", "Bearer "+c.userToken)
	}
	return h
}

func (c *cluster) keepAliveClient(endpoint string) *httpClient {
	h := c.httpClient(endpoint)
	h.keepAlive = true
	return h
}

func (h *httpClient) withHeader(name, value string) *httpClient {
	h.header.Set(name, value)
	return h
}

// call sends `body` and decodes the response into `result`, both as JSON. Either may be nil.
func (h *httpClient) call(method, path string, body, result any) (err error) {
	var content []byte
	if body != nil {
		if content, err = json.Marshal(body); err != nil {
			return err
		}
	}
	request, err := http.NewRequest(method, "https://"+h.endpoint+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	request.Header = h.header
	response, content, err := h.exchange(request)
	if err != nil || response.Close || !h.keepAlive {
		h.close()
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s %s: %w", method, path, err)
	case response.StatusCode/100 != 2:
		text := fmt.Sprintf("%s %s: %s %s", method, path, response.Status, bytes.TrimSpace(content))
		failure := statusError{status: response.StatusCode, text: text}
		if location, err := response.Location(); err == nil {
			failure.location = location.RequestURI()
		}
		return failure
	case result != nil:
		return json.Unmarshal(content, result)
	}
	return nil
}

func (h *httpClient) exchange(request *http.Request) (*http.Response, []byte, error) {
	if h.connection == nil {
		connection, err := dialTLS(h.endpoint, h.tls)
		if err != nil {
			return nil, nil, fmt.Errorf("connect: %w", err)
		}
		h.connection = connection
	}
	h.connection.SetDeadline(time.Now().Add(h.timeout))
	if err := request.Write(h.connection); err != nil {
		return nil, nil, err
	}
	response, err := http.ReadResponse(bufio.NewReader(h.connection), request)
	if err != nil {
		return nil, nil, fmt.Errorf("no response to %v: %w", h.connection.LocalAddr(), err)
	}
	content, err := io.ReadAll(response.Body)
	return response, content, err
}

func (h *httpClient) close() {
	if h.connection != nil {
		h.connection.Close()
		h.connection = nil
	}
}

// Set once the planned handovers begin. A crash may lose SYNs.
var forbidsLostSYNs atomic.Bool

// dialTLS reports a lost SYN, also for polls and lock waits, whose pauses cannot be measured.
func dialTLS(endpoint string, config *tls.Config) (*tls.Conn, error) {
	const retransmissionTimeout = time.Second
	began := time.Now()
	socket, err := net.DialTimeout("tcp", endpoint, requestTimeout)
	if err != nil {
		return nil, err
	}
	if elapsed := time.Since(began); elapsed >= retransmissionTimeout && forbidsLostSYNs.Load() {
		results.violation(lostSYN, 1, "%v connected after %v", socket.LocalAddr(), elapsed)
	}
	config = config.Clone()
	config.ServerName = socket.RemoteAddr().(*net.TCPAddr).IP.String()
	connection := tls.Client(socket, config)
	connection.SetDeadline(began.Add(requestTimeout))
	if err := connection.Handshake(); err != nil {
		socket.Close()
		return nil, err
	}
	return connection, nil
}
