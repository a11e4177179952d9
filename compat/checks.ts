/** Lists all checks of `npm run compat`. `tiers.ts` says which command runs each. */
import type { Check } from "./check.js"
import { answers, answersWithAcls } from "./answers/check.js"
import { compactionComparedChecks } from "./clients/compaction-compared.js"
import { compactionChecks } from "./clients/compaction.js"
import { connectStandalone } from "./clients/connect.js"
import { consoleKafka } from "./clients/console-kafka.js"
import { dashboardBrowser } from "./clients/dashboard-browser.js"
import { dataDirectoryTransactionChecks } from "./clients/data-directory-transactions.js"
import { dataDirectoryChecks } from "./clients/data-directory.js"
import { examples } from "./clients/examples.js"
import { franzGo } from "./clients/franz-go.js"
import { gatewayKeys } from "./clients/gateway-keys.js"
import { kafkaPython } from "./clients/kafka-python.js"
import { kafkajsAttached } from "./clients/kafkajs-attached.js"
import { kafkajsFacade } from "./clients/kafkajs-facade.js"
import { kafkajsGroups } from "./clients/kafkajs-groups.js"
import { kafkajs } from "./clients/kafkajs.js"
import { kcat } from "./clients/kcat.js"
import { readmeChecks } from "./clients/manual-clients.js"
import { nodeRdkafka } from "./clients/node-rdkafka.js"
import { openapiClients } from "./clients/openapi-clients.js"
import { openapi, schemathesis } from "./clients/openapi.js"
import { ottlaClientUnderFaults } from "./clients/ottla-client-under-faults.js"
import { ottlaClient } from "./clients/ottla-client.js"
import { ottlaQueue } from "./clients/ottla-queue.js"
import { javaToolChecks, ownToolChecks } from "./clients/own-tools.js"
import { platformaticKafka } from "./clients/platformatic-kafka.js"
import { shareToolsCompared } from "./clients/share-tools-compared.js"
import { shop } from "./clients/shop.js"
import { shopCanary } from "./clients/shop-canary.js"
import { streamsHandover } from "./clients/streams-handover.js"
import { streamsKafka } from "./clients/streams-kafka.js"
import { streamsVersions } from "./clients/streams-versions.js"
import { streamsWordCount } from "./clients/streams.js"
import { tap } from "./clients/tap.js"
import { toolsCompared } from "./clients/tools-compared.js"
import { unknownOutcomes } from "./clients/unknown-outcomes.js"
import { wire } from "./clients/wire.js"
import { busyCluster } from "./cluster/busy.js"
import { httpBalanced } from "./cluster/http-balanced.js"
import { manualRecovery } from "./cluster/manual.js"
import { unreachableBroker } from "./cluster/unreachable.js"
import { deployChecks } from "./deploy/checks.js"
import { groupChecks } from "./groups/checks.js"
import { lastReleasePrograms } from "./last-release/check.js"
import { copiedSettings } from "./mirror/copied-settings.js"
import { mirroredLetters } from "./mirror/dead-letters.js"
import { exactMirrorChecks } from "./mirror/exact.js"
import { failBackAfterChanges } from "./mirror/fail-back.js"
import { mirroredDirectory } from "./mirror/in-kafka.js"
import { migration } from "./mirror/migration.js"
import { mirrorMaker } from "./mirror/mirror-maker.js"
import { promotion } from "./mirror/promotion.js"
import { mirrorRate } from "./mirror/rate.js"
import { debezium } from "./neighbours/debezium.js"
import { flink } from "./neighbours/flink.js"
import { pagesBrowser } from "./pages/browser.js"
import { pageChecks } from "./pages/faults.js"
import { partialSample } from "./partial/command.js"
import { platformChecks } from "./platforms/checks.js"
import { postgresDrivers } from "./postgres/drivers.js"
import { postgresFailOver } from "./postgres/fail-over.js"
import { postgresHotRow } from "./postgres/hot-row.js"
import { postgresKills } from "./postgres/kills.js"
import { queryServiceChecks } from "./query-service.js"
import { registryClients } from "./registry/clients.js"
import { exactValues } from "./registry/exact-values.js"
import { registryKarapace } from "./registry/karapace.js"
import { registryKillLoop } from "./registry/kill-loop.js"
import { alerts } from "./resources/alerts.js"
import { budgetChecks } from "./resources/budgets.js"
import { folderChecks } from "./resources/folders.js"
import { fullDiskChecks } from "./resources/full-disk.js"
import { linkChecks } from "./resources/links.js"
import { oneFullDisk } from "./resources/one-full-disk.js"
import { securityDataDirectory } from "./security/data-directory.js"
import { securityMatrix } from "./security/matrix.js"
import { otherClientChecks } from "./security/other-clients/checks.js"
import { ownClientChecks } from "./security/own-clients/check.js"
import { securityQuotas } from "./security/quotas.js"
import { renewalUnderLoad } from "./security/renewal.js"
import { tlsScan } from "./security/tls-scan.js"
import { shareChecks } from "./share/checks.js"
import { tieredStorageChecks } from "./tiered/checks.js"
import { transactionChecks } from "./transactions/checks.js"
import { streamsJavaChecks } from "./transactions/streams-java.js"
import { upgradeChecks } from "./upgrade/checks.js"

/** Clients, tools and other programs. */
export const clientChecks: readonly Check[] = [
  wire,
  ...readmeChecks,
  examples,
  lastReleasePrograms,
  shop,
  shopCanary,
  postgresKills,
  postgresDrivers,
  postgresFailOver,
  postgresHotRow,
  ...platformChecks,
  kcat,
  ottlaClient,
  unknownOutcomes,
  ottlaClientUnderFaults,
  ottlaQueue,
  openapi,
  openapiClients,
  schemathesis,
  dashboardBrowser,
  ...pageChecks,
  pagesBrowser,
  consoleKafka,
  gatewayKeys,
  kafkajs,
  kafkajsFacade,
  kafkajsAttached,
  platformaticKafka,
  nodeRdkafka,
  kafkaPython,
  franzGo,
  ...javaToolChecks,
  ...compactionChecks,
  ...compactionComparedChecks,
  ...dataDirectoryChecks,
  ...dataDirectoryTransactionChecks,
  ...groupChecks,
  kafkajsGroups,
  ...transactionChecks,
  ...shareChecks,
  ...ownToolChecks,
  toolsCompared,
  shareToolsCompared,
  ...ownClientChecks,
  tap,
  answers,
  answersWithAcls,
  securityMatrix,
  securityDataDirectory,
  ...otherClientChecks,
  registryClients,
  exactValues,
  registryKarapace,
  registryKillLoop,
  connectStandalone,
  debezium,
  flink,
  streamsWordCount,
  ...streamsJavaChecks,
  streamsKafka,
  streamsHandover,
  ...queryServiceChecks,
  ...streamsVersions,
]

/** What operators do, and the faults that they meet. */
export const operationChecks: readonly Check[] = [
  ...folderChecks,
  ...linkChecks,
  ...exactMirrorChecks,
  failBackAfterChanges,
  mirrorMaker,
  migration,
  promotion,
  mirroredDirectory,
  mirrorRate,
  copiedSettings,
  mirroredLetters,
  renewalUnderLoad,
  tlsScan,
  securityQuotas,
  alerts,
  httpBalanced,
  ...tieredStorageChecks,
  ...fullDiskChecks,
  oneFullDisk,
  unreachableBroker,
  partialSample,
  ...budgetChecks,
  busyCluster,
  manualRecovery,
  ...deployChecks,
  ...upgradeChecks,
]

export const checks: readonly Check[] = [...clientChecks, ...operationChecks]
