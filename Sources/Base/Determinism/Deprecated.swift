// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "SeededRandom")
public typealias Dice = SeededRandom
