/** Runs franz-go's own integration tests of groups and transactions, with a client certificate. They have no SASL. */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Check } from "../../check.js"
import { expect, onPath, run, Skip, tail, workDirectory } from "../../work.js"
import { startSecuredBroker, username } from "./secured-broker.js"

const library = "github.com/twmb/franz-go"
const version = "v1.22.6"

export const franzGoSuite: Check = {
  name: "security-franz-go",
  about: `the tests of franz-go ${version}`,
  needsBroker: false,
  async run({ against }) {
    if (!onPath("go")) throw new Skip("go is missing")
    const cwd = join(workDirectory, "franz-go-suite")
    mkdirSync(cwd, { recursive: true })
    writeFileSync(join(cwd, "go.mod"), `module compat\n\ngo 1.27\n\nrequire ${library} ${version}\n`)
    const long = { cwd, timeoutMs: 600_000 }
    const built = await run("go", ["test", "-mod=mod", "-vet=off", "-c", "-o", "suite", `${library}/pkg/kgo`], long)
    if (built.code !== 0) throw new Skip(`go could not build franz-go: ${tail(built.stderr, 1)}`)
    const broker = await startSecuredBroker(against)
    try {
      let passed = 0
      for (const tests of ["TestGroupETL", "TestTxnEtl"]) {
        const env = {
          KGO_SEEDS: broker.bootstrap("certificate"),
          KGO_TEST_TLS: `ca:${broker.file("ca.pem")},cert:${broker.file(`${username}.pem`)},key:${broker.file(`${username}.key`)}`,
          KGO_TEST_RF: "1",
          KGO_TEST_RECORDS: "20000",
          KGO_TEST_STABLE_FETCH: "true",
          KGO_LOG_LEVEL: "none",
        }
        const { code, stdout, stderr } = await run(join(cwd, "suite"), ["-test.v", "-test.run", tests], {
          ...long,
          env,
        })
        expect(code === 0 && stdout.includes(`--- PASS: ${tests}`), tail(stderr + stdout, 20))
        passed += stdout.split("--- PASS").length - 1
      }
      return `${passed} tests passed`
    } finally {
      await broker.stop()
    }
  },
}
