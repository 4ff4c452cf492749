import BinaryCodec
import ClientProtocol
import KeyValueClient
import ServedStore
import TestTraits
import Testing

@testable import Benchmark
@testable import kvctl

private func plan(_ store: ServedStore, _ workload: BenchmarkPlan.Workload, requests: Int)
  -> BenchmarkPlan
{
  var plan = BenchmarkPlan(
    endpoints: [Endpoint(host: "127.0.0.1", port: store.port)], timeout: .seconds(30),
    encryption: TLSConnector(ClientEncryption()), monitor: NoOpProgressMonitor())
  (plan.work, plan.length, plan.connections) = (workload, .requests(requests), 8)
  (plan.keys, plan.prefix, plan.valueSize) = (300, Array("b/".utf8)[...], 10)
  return plan
}

@Suite("kvctl bench", .serialized, .realTime)
struct BenchmarkRunnerTests {
  @Test("it sends as many requests as it was told, and counts each once")
  func count() async throws {
    let store = try await ServedStore.start()
    let statistics = try await BenchmarkRunner.run(
      plan(store, .mixed(putPercent: 30), requests: 501), threads: 2)
    #expect(statistics.puts.count + statistics.gets.count == 501)
    #expect(statistics.puts.count > 0 && statistics.gets.count > 0)
    #expect(statistics.refused + statistics.lost == 0)
    #expect(try await store.requestCount == 501)
  }

  @Test("filling writes every key once, with the value's size")
  func fill() async throws {
    let store = try await ServedStore.start()
    _ = try await BenchmarkRunner.run(plan(store, .fill, requests: 300), threads: 2)
    let client = KeyValueClient(
      ClientConfiguration(endpoints: [Endpoint(host: "127.0.0.1", port: store.port)]))
    var versions: [UInt64] = []
    for try await item in client.range(RangeQuery(range: .all)) {
      versions.append(item.version)
      #expect(item.value.count == 10)
    }
    #expect(versions == Array(repeating: 1, count: 300))
    let statistics = try await BenchmarkRunner.run(plan(store, .get, requests: 100), threads: 1)
    #expect(statistics.missing == 0)
  }

  @Test("a request that is refused counts as refused, not as done")
  func rejections() async throws {
    let store = try await ServedStore.start { $0 % 5 == 0 ? .rejected(.noQuorum) : .delivered }
    let statistics = try await BenchmarkRunner.run(plan(store, .put, requests: 100), threads: 1)
    #expect(statistics.refused == 20)
    #expect(statistics.puts.count == 80)
  }

  @Test("a reply that never comes costs its request and its connection, and the load goes on")
  func missingReplies() async throws {
    let store = try await ServedStore.start { $0 % 7 == 3 ? .neverSent : .delivered }
    var plan = plan(store, .put, requests: 20)
    plan.timeout = .milliseconds(50)
    let statistics = try await BenchmarkRunner.run(plan, threads: 1)
    #expect(statistics.lost == 3)
    #expect(statistics.puts.count == 17)
  }

  @Test("open loop: every request that falls due is sent")
  func openLoop() async throws {
    let store = try await ServedStore.start()
    var plan = plan(store, .put, requests: 100)
    plan.rate = 2000
    let statistics = try await BenchmarkRunner.run(plan, threads: 1)
    #expect(statistics.puts.count == 100)
    // The hundredth request falls due after 99 intervals.
    #expect(statistics.seconds >= 0.0495)
  }
}
