/// A violated invariant, which ends the simulation run.
public struct SimulationViolation: Error, Hashable, Sendable, Codable, CustomStringConvertible {
  public let description: String

  package init(_ description: String) { self.description = description }

  /// The violated invariant without run-specific details. Equal for runs that fail in the same way.
  public var promise: String {
    let line = description.prefix { $0 != "\n" }
    let name = line.prefix { $0 != ":" }
    if name.count < line.count, !name.contains(where: \.isNumber) { return String(name) }
    var text = ""
    for character in line {
      if !character.isNumber {
        text.append(character)
      } else if text.last != "…" {
        text.append("…")
      }
    }
    return text
  }
}
