/**
 * Runs a schema registry for a test broker, in memory. It is the registry of a server, so it has the same rules.
 *
 * This file is loaded only on request. It loads all that schemas need, because simulated time does not wait for that.
 */
import { loadLanguages } from "../../client/schema/languages.js"
import type { RegistryClient } from "../../client/schema/registry-client.js"
import { version } from "../../services/gateway/version.js"
import { RegistryApi } from "../../services/registry/api.js"
import { clientOf } from "../../services/registry/in-process.js"
import { RegistryStore } from "../../services/registry/store.js"
import { configOf, type TestCluster } from "./cluster.js"
import { gatewayPauseMsMax } from "./short-pauses.js"

export interface TestRegistry {
  readonly client: RegistryClient
  close(): Promise<void>
}

export type OpenRegistry = (cluster: TestCluster) => TestRegistry

export async function loadRegistry(): Promise<OpenRegistry> {
  await Promise.all([loadLanguages(), import("../../services/registry/record-check.js")])
  return (cluster) => {
    const env = cluster.envOf("observer", gatewayPauseMsMax)
    const topic = configOf(cluster.member(1).settings).string("ottla.registry.topic") ?? undefined
    const store = new RegistryStore(env, { bootstrap: cluster.internalBootstrap, topic })
    return { client: clientOf(new RegistryApi(env, store, undefined, version)), close: () => store.close() }
  }
}
