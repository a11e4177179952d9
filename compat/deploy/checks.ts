/** `npm run compat -- deploy`: checks the files of deploy/ and .github/ without a container engine. */
import { join } from "node:path"
import type { Check } from "../check.js"
import { expectEqual, pathOf, repository, run } from "../work.js"
import { useAwsRoles } from "./aws-roles.js"
import { installChart, runChart } from "./chart.js"
import { growChart } from "./chart-growth.js"
import { refuseUpgrades } from "./chart-refusals.js"
import { runComposeFile } from "./compose.js"
import { program } from "./programs.js"
import { runTestcontainersSteps } from "./testcontainers.js"
import { runKafkaVariables } from "./variables.js"

/** systemd-analyze ends with 0 also for an unknown key. */
async function printsNothing(command: string, args: readonly string[], file: string): Promise<string> {
  const { code, stdout, stderr } = await run(command, [...args, join(repository, file)])
  expectEqual([stdout + stderr, code], ["", 0], "output and exit code")
  return `0 findings in ${file}`
}

const check = (name: string, about: string, run: Check["run"]): Check => ({
  name: `deploy-${name}`,
  about,
  run,
  needsBroker: false,
})

export const deployChecks: readonly Check[] = [
  check("systemd", "systemd-analyze verify", async () =>
    printsNothing(await pathOf("systemd-analyze"), ["verify"], "deploy/systemd/ottla@.service"),
  ),
  check("workflow", "actionlint", async () =>
    printsNothing(await program("actionlint"), [], ".github/workflows/ci.yaml"),
  ),
  check("variables", "the variables of apache/kafka", runKafkaVariables),
  check("testcontainers", "the steps of its modules for Java and Node", runTestcontainersSteps),
  check("aws-roles", "the image's packages, with a mock of STS", useAwsRoles),
  check("compose-single", "as a plain process", () => runComposeFile("single.yaml")),
  check("compose-cluster", "as plain processes", () => runComposeFile("cluster.yaml")),
  check("chart-install", "Helm and kube-apiserver", installChart),
  check("chart-refusals", "fixed values, larger volumes, a pod down, fewer brokers, retention", refuseUpgrades),
  check("chart-growth", "from one broker to three", growChart),
  check("chart-secured", "the default pods and an outside listener, as plain processes", () => runChart(true)),
  check("chart-open", "four pods without security, with the HTTP API", () => runChart(false)),
]
