import ClientProtocol
import KeyValueStore

extension UsageScan {
  typealias Step = (scan: UsageScan, result: StorageUsage?)

  /// Runs one step at a time through `offload`, so that other reads run in between.
  func run(
    limit: Int,
    on offload: @escaping (@escaping @Sendable () -> Step, @escaping (Step) -> Void) -> Void,
    _ completion: @escaping (StorageUsage) -> Void
  ) {
    let work: @Sendable () -> Step = {
      var scan = self
      let result = scan.step(limit: limit)
      return (scan, result)
    }
    offload(work) { scan, result in
      if let result { completion(result) } else { scan.run(limit: limit, on: offload, completion) }
    }
  }
}
