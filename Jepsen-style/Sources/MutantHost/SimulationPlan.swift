import Faults
import SimulatedWorld

/// Chooses the fault profile and cluster size for each simulation seed. Even-numbered seeds use the
/// settings that expose the mutant fastest, and odd-numbered seeds rotate through all combinations.
struct SimulationPlan {
  let profile: FaultProfile?
  let nodes: Int?

  private static let profiles = FaultProfile.allCases.filter { $0 != .calm }
  private static let sizes = [3, 5, 3, 7]

  func simulation(_ seed: UInt64) -> Simulation {
    let isPreferred = seed % 2 == 0
    let rotation = Int(seed / 2 % 1024)
    let size = Self.sizes[rotation / Self.profiles.count % Self.sizes.count]
    let rotatedProfile = Self.profiles[rotation % Self.profiles.count]
    return Simulation(
      seed: seed, nodes: isPreferred ? nodes ?? size : size,
      profile: isPreferred ? profile ?? rotatedProfile : rotatedProfile)
  }
}
