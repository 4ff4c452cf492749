import Testing

@testable import EtcdAPI

@Suite("Watches, as etcd's clients know them")
struct WatchTests {
  private static let created = #"{"result":{"header":{"revision":"1"},"created":true}}"#

  @Test("a stream says that it watches before anything else, and what is refused with a reason")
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
        Client().follow("{\"create_request\":\(request)}").lines == [
          #"{"result":{"header":{"revision":"1"},"watch_id":"-1","created":true,"canceled":true,"#
            + "\"cancel_reason\":\"\(reason)\"}}"
        ])
    }
    let named = "{\"create_request\":{\"key\":<a>,\"watch_id\":4}}"
    let twice = Client().follow(named + named)
    #expect(twice.lines.count == 2 && twice.lines[1].contains("duplicate watch ID"))
  }

  @Test("a watch that fails leaves the others of its stream, and responses keep their order")
  func oneFails() throws {
    let client = Client()
    let keys = ["a", String(repeating: "k", count: 5000), "b"]
    let stream = client.follow(keys.map { "{\"create_request\":{\"key\":<\($0)>}}" }.joined())
    _ = client.ask("/kv/put", "{\"key\":<a>}")
    try #require(stream.lines.count == 4)
    #expect(stream.lines.map { $0.contains("canceled") } == [false, true, false, false])
    #expect(
      stream.lines[1].contains("code = InvalidArgument desc = etcdserver: request is too large"))
    #expect(stream.lines[3].contains("events"))
  }

  @Test("a compacted start is created, and then over, with the revision to go on from")
  func compacted() {
    let client = Client()
    for _ in 0..<4 { _ = client.ask("/kv/put", "{\"key\":<a>}") }
    _ = client.ask("/kv/compaction", #"{"revision":4}"#)
    #expect(
      client.follow("{\"create_request\":{\"key\":<a>,\"start_revision\":3}}").lines == [
        #"{"result":{"header":{"revision":"5"},"created":true}}"#,
        #"{"result":{"header":{"raft_term":"2"},"canceled":true,"compact_revision":"4"}}"#,
      ])
  }

  @Test("events have the state before, unless the key was not there")
  func previous() {
    let client = Client()
    let watch = client.follow("{\"create_request\":{\"key\":<a>,\"prev_kv\":true}}")
    #expect(watch.lines == [Self.created])
    _ = client.ask("/kv/put", "{\"key\":<a>}")
    _ = client.ask("/kv/deleterange", "{\"key\":<a>}")
    _ = client.ask("/kv/put", "{\"key\":<a>}")
    #expect(watch.lines.map { $0.contains("prev_kv") } == [false, false, true, false])
    #expect(watch.lines[3].contains(#""create_revision":"4","mod_revision":"4","version":"1""#))
  }

  @Test("a start in the past and one in the future are both inclusive")
  func starts() {
    let client = Client()
    _ = client.ask("/kv/put", "{\"key\":<a>}")
    let past = client.follow("{\"create_request\":{\"key\":<a>,\"start_revision\":2}}")
    let future = client.follow(
      "{\"create_request\":{\"key\":<a>,\"start_revision\":4}}{\"progress_request\":{}}")
    #expect(past.lines.count == 2 && future.lines.count == 1)
    // The progress that was asked for is known once the store has come so far.
    _ = client.ask("/kv/put", "{\"key\":<a>}")
    #expect(future.lines.count == 2 && !future.lines[1].contains("mod_revision"))
    _ = client.ask("/kv/put", "{\"key\":<a>}")
    #expect(future.lines.last?.contains(#""mod_revision":"4""#) == true)
  }

  @Test("one answer tells the progress of all watches, also when nothing was written")
  func progress() {
    let client = Client()
    _ = client.ask("/kv/put", "{\"key\":<x>}")
    let watch = client.follow(
      "{\"create_request\":{\"key\":<a>}}{\"create_request\":{\"key\":<b>}}"
        + "{\"progress_request\":{}}{\"progress_request\":{}}{\"cancel_request\":{\"watch_id\":7}}")
    let told = #"{"result":{"header":{"revision":"2"},"watch_id":"-1"}}"#
    #expect(watch.lines.suffix(2) == [told, told] && watch.lines.count == 4)
  }
}
