/** Loads the code that checks the schemas of records when a topic first needs it, because it would delay the start. */
import type { SchemaChecks } from "../broker/services.js"
import type { SchemaRule } from "../config/log-config.js"
import type { Env } from "../env/env.js"
import type { RecordCheck } from "../registry/record-check.js"
import type { StoreOptions } from "../registry/store.js"

export class LazySchemaChecks implements SchemaChecks {
  #loading: Promise<RecordCheck> | undefined
  #loaded: RecordCheck | undefined

  constructor(
    private readonly env: Env,
    private readonly options: () => StoreOptions,
  ) {}

  check(topic: string, rules: readonly SchemaRule[], batch: Buffer): ReturnType<SchemaChecks["check"]> {
    if (this.#loaded !== undefined) return this.#loaded.check(topic, rules, batch)
    this.#loading ??= import("../registry/record-check.js").then(
      ({ RecordCheck }) => (this.#loaded = new RecordCheck(this.env, this.options())),
    )
    return this.#loading.then((loaded) => loaded.check(topic, rules, batch))
  }

  async close(): Promise<void> {
    await (await this.#loading)?.close()
  }
}
