/// An injected fault and the closure that heals it.
struct ActiveFault: Sendable {
  let summary: String
  /// How long the fault should stay active.
  let duration: Duration
  /// Heals the fault and reports whether it took effect.
  let heal: @Sendable () async throws(HarnessError) -> FaultInjectionResult
}
