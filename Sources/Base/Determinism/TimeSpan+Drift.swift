/// Safety margins for clock drift. Clock rates are assumed to differ by at most ρ = 1 %. Hardware
/// clocks stay within 100 ppm; the rest of the margin allows for hosts that adjust the clocks of
/// their virtual machines.
extension TimeSpan {
  /// A lower bound for this duration as measured by any other clock: divided by (1 + ρ)², where ρ
  /// is the 1 % drift allowed for each of the two clocks.
  @inlinable public var shortened: TimeSpan { TimeSpan(nanoseconds: nanoseconds / 10_201 * 10_000) }

  /// An upper bound for this duration as measured by any other clock: multiplied by (1 + ρ)², where
  /// ρ is the 1 % drift allowed per clock.
  @inlinable public var stretched: TimeSpan {
    TimeSpan(nanoseconds: nanoseconds / 10_000 * 10_201 + 10_201)
  }
}

extension Instant {
  /// The instant `span` earlier, saturating at the clock's origin.
  @inlinable public static func - (a: Instant, span: TimeSpan) -> Instant {
    Instant(nanoseconds: a.nanoseconds > span.nanoseconds ? a.nanoseconds - span.nanoseconds : 0)
  }
}
