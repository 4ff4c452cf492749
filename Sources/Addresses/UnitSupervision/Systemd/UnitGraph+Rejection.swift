internal import Determinism
internal import GuardProtocol

extension UnitGraph {
  /// Why the unit cannot be started, or why its processes cannot all be found.
  var rejection: String? {
    if let problem = root.loadProblem { return problem }
    if Self.isTemplatePlaceholder(root.name) {
      return "\(managed) is a template; name one of its instances"
    }
    if requiredNames.count >= Limits.units {
      return "\(root.name) involves more than \(Limits.units) units; manage a smaller part of it"
    }
    for setting in ["RefuseManualStart", "RefuseManualStop"] where root[setting] == "yes" {
      return "\(root.name) sets \(setting)=; remove that setting"
    }
    if root.isBatchJob { return "\(root.name) never stays active; set RemainAfterExit=yes" }
    for unit in members {
      if unit.isQuoin { return "\(unit.name) would stop with \(root.name); remove that dependency" }
      if let launcher = unit.commands.lazy.compactMap(externalLauncher).first {
        return "\(unit.name) uses \(launcher), whose processes run outside the unit and cannot "
          + "be tracked; run the server directly, or with podman run --cgroups=split"
      }
      if unit.isWrapper, let problem = problem(ofWrapper: unit) { return problem }
    }
    return nil
  }

  /// Why the unit cannot start: a unit that it requires is masked, missing or invalid.
  var obstacle: String? {
    for unit in members where unit.name == root.name || members.flatMap(\.needs).contains(unit.name)
    {
      if let problem = unit.needs.lazy.compactMap({ shown[$0]?.loadProblem }).first {
        return "\(unit.name) cannot start: \(problem)"
      }
    }
    return nil
  }

  var mountWarning: String? {
    guard let mount = members.first(where: { $0.type == "mount" || $0.type == "automount" }),
      !root.list("DropInPaths").contains(where: {
        $0.hasSuffix("/" + SystemdUnitPaths.mountsDropIn)
      })
    else { return nil }
    return
      "cannot unmount \(mount.name) while it is busy, so two hosts may have it mounted; to accept "
      + "that, run kvctl setup --unit \(managed) --allow-mounts"
  }

  private func problem(ofWrapper wrapper: UnitProperties) -> String? {
    let hasServers = members.contains { $0.type == "service" && $0.isLoaded && !$0.isWrapper }
    let prerequisites = wrapper.units("After")
    for name in wrapper.wrapped {
      // If the wrapper has servers among its members, a unit ordered before it is an ordinary
      // dependency. This does not apply to a target, which follows all that it wants.
      let isPrerequisite =
        wrapper.type != "target" && prerequisites.contains(name) && !isMember(name)
      guard let unit = shown[name], !unit.isBatchJob,
        !(hasServers && isPrerequisite)
      else { continue }
      if let problem = unit.loadProblem {
        if isMember(name) || !hasServers { return problem }
      } else if !isMember(name) {
        return "\(wrapper.name) starts \(name) but does not stop it; add PartOf=\(wrapper.name) "
          + "to \(name), or manage that unit instead"
      }
    }
    return nil
  }

  /// Recognizes the common commands that have another daemon or cgroup run the server.
  private func externalLauncher(in command: [String]) -> String? {
    let words = command.flatMap { $0.split { $0 == "=" || $0 == ";" } }
    let names = words.map { $0.split(separator: "/").last ?? "" }
    let shells: [Substring] = ["sh", "bash", "dash", "env", "sudo", "nice", "flock"]
    let programs = names.indices.prefix(
      shells.contains(names.first ?? "") ? Limits.commandWords : 1)
    for index in programs {
      let rest = words[index...].dropFirst()
      if names[index] == "systemd-run" { return "systemd-run" }
      let verbs: [Substring] = ["run", "start", "restart", "up"]
      guard let verb = rest.firstIndex(where: { verbs.contains($0) }) else {
        continue
      }
      let isExternal =
        switch names[index] {
        case "docker", "docker-compose", "podman-compose", "nerdctl", "ctr", "machinectl", "virsh",
          "lxc", "incus":
          true
        case "podman":
          !zip(rest, rest.dropFirst()).contains {
            $0 == "--cgroups" && ($1 == "split" || $1 == "disabled")
          }
        case "systemctl":
          !rest[verb...].contains { isMember(String($0)) || isMember($0 + ".service") }
        default: false
        }
      if isExternal { return "\(names[index]) \(words[verb])" }
    }
    return nil
  }
}

extension UnitProperties {
  /// The unit does nothing itself, and exists to start and stop others.
  var isWrapper: Bool {
    type == "target"
      || isOneshot
        && commands.allSatisfy {
          ["true", "echo"].contains($0.first?.split(separator: "/").last ?? "")
        }
  }

  /// The units that this one starts and that may be or contain its servers.
  var wrapped: [String] {
    let prerequisites = units("After")
    return starts.filter { name in
      guard !name.hasPrefix("systemd-"), !name.hasPrefix("network") else { return false }
      return name.hasSuffix(".service")
        || name.hasSuffix(".target") && !prerequisites.contains(name)
    }
  }

  var isQuoin: Bool {
    ["quoin-kvnode.", "quoin-vipguard.", "quoin-hold-"].contains(where: name.hasPrefix)
  }

  fileprivate var loadProblem: String? {
    switch self["LoadState"] {
    case "loaded": nil
    case "masked": "\(name) is masked; run systemctl unmask \(name)"
    case "not-found": "\(name) is not installed; install it on this host"
    default: "\(name) cannot be loaded; see systemctl status \(name)"
    }
  }
}
