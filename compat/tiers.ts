/**
 * Lists the checks that CI runs, those that the release check adds, and those that must have the machine for
 * themselves. `npm run check -- full` runs all others, as the tiers `clients` and `operations`.
 */
import { releases, shortName } from "../verify/promises/releases.js"
import type { Check } from "./check.js"
import { checks, clientChecks, operationChecks } from "./checks.js"

const upgrades = releases.map((release) => `upgrade-${shortName(release)}`)

/** The main clients, and the programs of the last release. */
const ciChecks: readonly string[] = [
  "wire",
  "kcat",
  "ottla-client",
  "kafkajs",
  "kafkajs-facade",
  "answers",
  "last-release",
]

/** One check for each other client and feature. */
const releaseChecks: readonly string[] = [
  // Clients.
  "readme-kcat",
  "readme-kafkajs",
  "readme-kafka-console",
  "platformatic-kafka",
  "kafka-python",
  "group-java",
  "group-franz-go-classic-cooperative",
  "group-kafka-go",
  "transactions-sarama",
  "transactions-confluent-kafka-python",
  "kafka-topics",
  "kafka-consumer-groups-consumer.sh",
  // Features.
  "data-directory-to-kafka",
  "compaction-from-kafka",
  "share-confluent-kafka-python",
  "share-letters",
  "openapi",
  "openapi-clients",
  "pages",
  "security-kafkajs",
  "registry-clients",
  "connect-standalone",
  "streams-word-count",
  "mirror-from-kafka",
  "tiered-storage-minio",
  "postgres-kills",
  "postgres-drivers",
  "postgres-fail-over",
  "partial-sample",
  // The package, and the data of releases.
  "examples",
  "shop",
  "shop-canary",
  "smoke-node-26",
  "smoke-arm",
  "smoke-macos-path",
  "deploy-workflow",
  "deploy-variables",
  "deploy-chart-install",
  "deploy-chart-refusals",
  ...upgrades,
]

/** They measure times or rates, keep all cores busy, or use the one set of network namespaces that a process has. */
export const timedChecks: readonly string[] = [
  "alerts",
  "mirror-rate",
  "postgres-fail-over",
  "security-quotas",
  "share-answers",
  "shop",
  "shop-canary",
  "unreachable-broker",
  "partial-sample",
  "busy-cluster",
  "one-full-disk",
  "restore-segments",
  "deploy-variables",
  "deploy-testcontainers",
  "deploy-compose-single",
  "deploy-compose-cluster",
  "deploy-chart-growth",
  "deploy-chart-secured",
  "deploy-chart-open",
]

/** Each check is in exactly one tier. */
export function checksOfTier(tier: string): readonly Check[] {
  const named = [...ciChecks, ...releaseChecks]
  const missing = [...named, ...timedChecks].filter((wanted) => !checks.some(({ name }) => name === wanted))
  if (missing.length > 0) throw new Error(`compat/tiers.ts names checks that do not exist: ${missing.join(", ")}`)
  if (tier === "ci") return checks.filter(({ name }) => ciChecks.includes(name))
  if (tier === "release") return checks.filter(({ name }) => releaseChecks.includes(name))
  if (tier === "clients") return clientChecks.filter(({ name }) => !named.includes(name))
  if (tier === "operations") return operationChecks.filter(({ name }) => !named.includes(name))
  throw new Error(`--tier ${tier}: use ci, release, clients or operations`)
}
