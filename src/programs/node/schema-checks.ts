/** Loads the code that checks the schemas of records when a topic first needs it, because it would delay the start. */
import type { SchemaChecks } from "../../broker/requests/services.js"
import type { SchemaRule } from "../../core/config/log-config.js"
import type { Env } from "../../core/env/env.js"
import type { RecordCheck } from "../../services/registry/record-check.js"
import type { StoreOptions } from "../../services/registry/store.js"

export class LazySchemaChecks implements SchemaChecks {
  #loading: Promise<RecordCheck> | undefined
  #loaded: RecordCheck | undefined

  constructor(
    private readonly env: Env,
    private readonly options: () => StoreOptions,
  ) {}

  check(topic: string, rules: readonly SchemaRule[], batch: Buffer): ReturnType<SchemaChecks["check"]> {
    if (this.#loaded !== undefined) return this.#loaded.check(topic, rules, batch)
    this.#loading ??= import("../../services/registry/record-check.js").then(
      ({ RecordCheck }) => (this.#loaded = new RecordCheck(this.env, this.options())),
    )
    return this.#loading.then((loaded) => loaded.check(topic, rules, batch))
  }

  async close(): Promise<void> {
    await (await this.#loading)?.close()
  }
}
