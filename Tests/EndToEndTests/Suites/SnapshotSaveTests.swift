import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Saving snapshots remotely")
  struct SnapshotSaveTests {
    @Test("works through any node although the advertised addresses are unreachable")
    func forwardedPort() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("a", "1")
        // Advertise unreachable addresses, as with port forwarding or nodes that listen on 0.0.0.0.
        for id in cluster.ids {
          let moved = try await cluster.ctl(
            "member", "address", "\(id)", "--peer", cluster.peer(id).description, "--client",
            "\(cluster.host):\(7500 + id)")
          #expect(moved.code == 0, "\(moved.errors)")
        }
        for id in cluster.ids {
          let file = "\(cluster.scratch.path)/backup\(id)"
          let saved = try await cluster.kvctl([
            "snapshot", "save", file, "--endpoints", cluster.endpoint(id).description,
          ])
          #expect(saved.code == 0, "node \(id): \(saved.errors)")
          let verified = try await cluster.kvctl(["snapshot", "verify", file])
          #expect(verified.code == 0, "node \(id): \(verified.errors)")
        }
      }
    }

    @Test("pipes, descriptors, FIFOs and links get the snapshot, and stay what they are")
    func streams() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("a", "1")
        let kvctl = try ExecutablePaths.find().kvctl
        let save = "\(kvctl) snapshot save \(cluster.clientFlags.joined(separator: " "))"
        // Use temporary symlinks instead of /dev/stdout, which a bug could replace.
        let scripts = [
          "\(save) - | cat >got",
          "ln -s /proc/self/fd/1 out; \(save) out -o json | cat >got; test -L out",
          "ln -s /proc/self/fd/1 out; \(save) out >got 2>&1; test -L out",
          "mkfifo out; timeout 20 cat out >got & \(save) out; wait; test -p out",
          "ln -s got out; \(save) out; test -L out",
        ]
        for (number, script) in scripts.enumerated() {
          let directory = "\(cluster.scratch.path)/case\(number)"
          mkdir(directory, 0o700)
          let run = try await cluster.run(
            "/bin/bash", ["-eo", "pipefail", "-c", "cd \(directory); export TMPDIR=.; \(script)"])
          let verified = try await cluster.kvctl(["snapshot", "verify", directory + "/got"])
          #expect(run.code == 0 && verified.code == 0, "\(script): \(run.errors)\(verified.errors)")
          #expect(
            Directory.names(in: directory).allSatisfy { ["got", "out"].contains($0) },
            "\(script)")
        }
      }
    }

    @Test("a save that fails leaves no file, and keeps the one that was there")
    func failed() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.scratch.path + "/backup"
        let unreachable = ["--endpoints", "\(cluster.host):7500", "--timeout", "1s"]
        let first = try await cluster.kvctl(["snapshot", "save", file] + unreachable)
        #expect(first.code == 4 && first.hasOneErrorLine, "\(first.errors)")
        #expect(!Directory.names(in: cluster.scratch.path).contains { $0.hasPrefix("backup") })
        #expect(try await cluster.ctl("snapshot", "save", file).code == 0)
        let before = TextFile.bytes(of: file)
        #expect(try await cluster.kvctl(["snapshot", "save", file] + unreachable).code == 4)
        #expect(!before.isEmpty && TextFile.bytes(of: file) == before)
        #expect(!Directory.names(in: cluster.scratch.path).contains("backup.partial"))
      }
    }
  }
}
