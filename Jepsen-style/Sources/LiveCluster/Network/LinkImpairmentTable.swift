package import Faults

/// Tracks the impairments of all active faults and combines them per path.
package struct LinkImpairmentTable: Sendable {
  private var active: [Int: (paths: [NetworkPath], impairment: LinkImpairment)] = [:]
  private var next = 0

  package init() {}

  /// Adds an impairment to `paths` and returns its ID.
  package mutating func begin(_ impairment: LinkImpairment, on paths: [NetworkPath]) -> Int {
    next += 1
    active[next] = (paths, impairment)
    return next
  }

  /// Removes an impairment and returns the paths that it affected.
  package mutating func end(_ id: Int) -> [NetworkPath] {
    active.removeValue(forKey: id)?.paths ?? []
  }

  /// Returns the combination of all active impairments on `path`.
  package func impairment(on path: NetworkPath) -> LinkImpairment {
    active.values.filter { $0.paths.contains(path) }
      .reduce(.none) { $0.combining($1.impairment) }
  }
}
