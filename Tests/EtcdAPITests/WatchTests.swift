import Testing

@testable import EtcdAPI

@Suite("etcd-compatible watches")
struct WatchTests {
  private static let created = #"{"result":{"header":{"revision":"1"},"created":true}}"#

  @Test("an invalid watch is reported as created and canceled, with the reason")
  func creation() {
    let cases = [
      ("{\"key\":<b>,\"range_end\":<a>}", "mvcc: watcher range is empty"),
      (
        "{\"key\":<a>,\"start_revision\":\"-1\"}",
        "etcdserver: mvcc: required revision has been compacted"
      ),
    ]
    for (request, reason) in cases {
      #expect(
        JSONGatewayClient().watch("{\"create_request\":\(request)}").lines == [
          #"{"result":{"header":{"revision":"1"},"watch_id":"-1","created":true,"canceled":true,"#
            + "\"cancel_reason\":\"\(reason)\"}}"
        ])
    }
    let named = "{\"create_request\":{\"key\":<a>,\"watch_id\":4}}"
    let twice = JSONGatewayClient().watch(named + named)
    #expect(twice.lines.count == 2 && twice.lines[1].contains("duplicate watch ID"))
  }

  @Test("a failed watch does not affect others on its stream, or the response order")
  func oneFails() throws {
    let client = JSONGatewayClient()
    let keys = ["a", String(repeating: "k", count: 5000), "b"]
    let stream = client.watch(keys.map { "{\"create_request\":{\"key\":<\($0)>}}" }.joined())
    _ = client.post("/kv/put", "{\"key\":<a>}")
    try #require(stream.lines.count == 4)
    #expect(stream.lines.map { $0.contains("canceled") } == [false, true, false, false])
    #expect(
      stream.lines[1].contains("code = InvalidArgument desc = etcdserver: request is too large"))
    #expect(stream.lines[3].contains("events"))
  }

  @Test("a watch from a compacted revision is created, then canceled with compact_revision")
  func compacted() {
    let client = JSONGatewayClient()
    for _ in 0..<4 { _ = client.post("/kv/put", "{\"key\":<a>}") }
    _ = client.post("/kv/compaction", #"{"revision":4}"#)
    #expect(
      client.watch("{\"create_request\":{\"key\":<a>,\"start_revision\":3}}").lines == [
        #"{"result":{"header":{"revision":"5"},"created":true}}"#,
        #"{"result":{"header":{"raft_term":"2"},"canceled":true,"compact_revision":"4"}}"#,
      ])
  }

  @Test("events include prev_kv if the key existed")
  func previous() {
    let client = JSONGatewayClient()
    let watch = client.watch("{\"create_request\":{\"key\":<a>,\"prev_kv\":true}}")
    #expect(watch.lines == [Self.created])
    _ = client.post("/kv/put", "{\"key\":<a>}")
    _ = client.post("/kv/deleterange", "{\"key\":<a>}")
    _ = client.post("/kv/put", "{\"key\":<a>}")
    #expect(watch.lines.map { $0.contains("prev_kv") } == [false, false, true, false])
    #expect(watch.lines[3].contains(#""create_revision":"4","mod_revision":"4","version":"1""#))
  }

  @Test("a start in the past and one in the future are both inclusive")
  func starts() {
    let client = JSONGatewayClient()
    _ = client.post("/kv/put", "{\"key\":<a>}")
    let past = client.watch("{\"create_request\":{\"key\":<a>,\"start_revision\":2}}")
    let future = client.watch(
      "{\"create_request\":{\"key\":<a>,\"start_revision\":4}}{\"progress_request\":{}}")
    #expect(past.lines.count == 2 && future.lines.count == 1)
    // The progress request is answered once the store reaches the revision before the watch's
    // start.
    _ = client.post("/kv/put", "{\"key\":<a>}")
    #expect(future.lines.count == 2 && !future.lines[1].contains("mod_revision"))
    _ = client.post("/kv/put", "{\"key\":<a>}")
    #expect(future.lines.last?.contains(#""mod_revision":"4""#) == true)
  }

  @Test("one response reports the progress of all watches, even without events")
  func progress() {
    let client = JSONGatewayClient()
    _ = client.post("/kv/put", "{\"key\":<x>}")
    let watch = client.watch(
      "{\"create_request\":{\"key\":<a>}}{\"create_request\":{\"key\":<b>}}"
        + "{\"progress_request\":{}}{\"progress_request\":{}}{\"cancel_request\":{\"watch_id\":7}}")
    let progressLine = #"{"result":{"header":{"revision":"2"},"watch_id":"-1"}}"#
    #expect(watch.lines.suffix(2) == [progressLine, progressLine] && watch.lines.count == 4)
  }
}
