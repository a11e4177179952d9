/** Scans a node of `ottla security init` on loopback with testssl.sh (Debian's package `testssl.sh`). */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { Check } from "../check.js"
import { expect, onPath, run, Skip, tail } from "../work.js"
import { CreatedCluster, loopbackPlace } from "./created-cluster.js"

interface Finding {
  readonly id: string
  readonly severity: string
  readonly finding: string
}

/**
 * The first three need services of a public CA. Debian's OpenSSL has no engine for GOST. The test of resumption does
 * not wait for the ticket and can fail on a busy machine; `src/core/env/node/tls.test.ts` covers resumption.
 */
const ignored = /^(cert_revocation|OCSP_stapling|DNS_CAArecord|engine_problem|sessionresumption_ticket)$/

export const tlsScan: Check = {
  name: "security-tls-scan",
  about: "testssl.sh",
  needsBroker: false,
  async run() {
    const program = ["testssl", "testssl.sh"].find(onPath)
    if (program === undefined) throw new Skip("testssl.sh is missing")
    const cluster = new CreatedCluster([await loopbackPlace()])
    try {
      await cluster.create()
      const report = join(cluster.folder, "scan.json")
      const parts = ["--protocols", "--standard", "-f", "--server-defaults", "--server-preference", "--vulnerable"]
      const options = [
        "--nodns",
        "none",
        "--warnings",
        "off",
        "--color",
        "0",
        "--add-ca",
        join(cluster.folder, "ca.pem"),
      ]
      const { stdout } = await run(program, [...parts, ...options, "--jsonfile", report, cluster.bootstrap], {
        timeoutMs: 600_000,
      })
      const findings = JSON.parse(readFileSync(report, "utf8")) as Finding[]
      expect(
        findings.some(({ id }) => id === "RC4"),
        `the scan is incomplete:\n${tail(stdout)}`,
      )
      const problems = findings.filter(
        ({ id, severity }) => !["OK", "INFO", "DEBUG"].includes(severity) && !ignored.test(id),
      )
      expect(
        problems.length === 0,
        problems.map(({ id, severity, finding }) => `${severity} ${id}: ${finding}`).join("\n"),
      )
      await cluster.nodes[0]!.stop()
      return `${findings.length} results, no problem`
    } finally {
      await cluster.kill()
    }
  },
}
