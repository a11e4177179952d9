/** Counts the running jobs of each tenant in the partitions that one queue has on this broker. */
import { invariant } from "../../core/base/assert.js"
import type { TenantId } from "../../core/protocol/job-headers.js"

export class RunningTenants {
  readonly #counts = new Map<TenantId, number>()

  of(tenantId: TenantId): number {
    return this.#counts.get(tenantId) ?? 0
  }

  change(tenantId: TenantId, by: number): void {
    const count = this.of(tenantId) + by
    invariant(count >= 0, "a job that ends must have been counted as running")
    if (count === 0) this.#counts.delete(tenantId)
    else this.#counts.set(tenantId, count)
  }

  /** The `max` tenants with the most running jobs. */
  busiest(max: number): TenantId[] {
    const all = [...this.#counts.keys()]
    return all.length <= max ? all : all.sort((a, b) => this.of(b) - this.of(a)).slice(0, max)
  }
}
