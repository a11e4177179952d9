/**
 * Runs the browser tests of the console with `ottla console` in front of Apache Kafka.
 *
 * OTTLA_CONSOLE_TESTS=WORD selects the test files whose name contains the word.
 */
import { join } from "node:path"
import { withoutChromium } from "../../src/services/console/browser/fixtures/chromium.js"
import type { Check } from "../check.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { expect, repository, run, Skip, temporaryDirectory } from "../work.js"

const testsMsMax = 900_000

export const consoleKafka: Check = {
  name: "console-kafka",
  about: `Chromium, Apache Kafka ${kafkaVersion}`,
  needsBroker: false,
  async run() {
    if (withoutChromium) throw new Skip(withoutChromium)
    const kafka = await startKafka(join(temporaryDirectory("console"), "data"), {
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": "3",
      "transaction.state.log.num.partitions": "3",
    })
    let log = ""
    for (const stream of [kafka.child.stdout!, kafka.child.stderr!])
      stream.on("data", (bytes: Buffer) => (log += bytes))
    try {
      const words = ["console/browser", process.env.OTTLA_CONSOLE_TESTS ?? ""]
      const options = { cwd: repository, env: { OTTLA_TEST_KAFKA: kafka.bootstrap }, timeoutMs: testsMsMax }
      const { code, stdout } = await run(process.execPath, ["scripts/test.mjs", ...words], options)
      expect(code === 0, stdout)
      expect(!/Unexpected api key/.test(log), "Apache Kafka has got a request that only Ottla has")
      const [passed, skipped] = ["pass", "skipped"].map((name) => new RegExp(`${name} (\\d+)`).exec(stdout)?.[1])
      return `${passed} tests passed; ${skipped} apply only to Ottla`
    } finally {
      await kafka.kill()
    }
  },
}
