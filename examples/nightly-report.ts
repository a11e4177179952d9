/**
 * A nightly report: sums the orders of one day for each customer, without changing the offsets of any group.
 *
 * Reading ends by itself, also if partitions are empty or new orders arrive in the meantime.
 */
import type { Client } from "ottla/client"
import { orders } from "./order-service.js"

const dayMs = 86_400_000

/** Returns the cents of each customer in the 24 hours from `startMs` (milliseconds since 1970). */
export async function centsByCustomer(client: Client, startMs: number): Promise<Map<string, number>> {
  await using consumer = client.consumer({
    topics: [orders],
    from: { timestamp: startMs },
    until: { timestamp: startMs + dayMs },
  })
  const sums = new Map<string, number>()
  for await (const { value } of consumer)
    if (value !== null) sums.set(value.customer, (sums.get(value.customer) ?? 0) + value.cents)
  return sums
}
