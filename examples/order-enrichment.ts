/**
 * Adds the customer and a shipping price to each order.
 *
 * The price comes from a service that sometimes fails. An order for which it fails three times becomes a dead letter.
 */
import { json, string, type Topology, topic, topology } from "ottla/streams"
import { orders } from "./order-service.js"

export interface Customer {
  readonly name: string
  readonly country: string
}

export interface EnrichedOrder {
  readonly id: string
  readonly name: string
  readonly totalCents: number
}

export const customers = topic("customers", { key: string, value: json<Customer>() })
export const enrichedOrders = topic("enriched-orders", { key: string, value: json<EnrichedOrder>() })

export function orderEnrichment(shippingCents: (country: string) => Promise<number>): Topology {
  const app = topology()
  app
    .stream(orders)
    .dropNullValues()
    .deduplicate("1h", { by: (order) => order.id })
    .join(app.globalTable(customers), (order, customer) => ({ order, customer }), { on: (order) => order.customer })
    .mapValues(
      async ({ order, customer }) => ({
        id: order.id,
        name: customer.name,
        totalCents: order.cents + (await shippingCents(customer.country)),
      }),
      { name: "shipping", concurrency: 32, timeout: "2s", retry: { attempts: 3 }, deadLetterTopic: "failed-orders" },
    )
    .to(enrichedOrders)
  return app
}
