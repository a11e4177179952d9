/** Declares the records and topics of the shop. */
import { type Client, json, string, topic } from "ottla/client"
import { z } from "zod"

export const Order = z.object({
  id: z.string().min(1),
  email: z.email(),
  item: z.string().min(1),
  placedAt: z.date(),
})
export type Order = z.infer<typeof Order>

export const Step = z.enum(["placed", "confirmed", "reminded"])
export type Step = z.infer<typeof Step>

export const orders = topic("orders", { key: string, value: json(Order) })
export const reminders = topic("reminders", { key: string, value: json(Order) })
export const reports = topic("reports", { key: string, value: string })
export const progress = topic("progress", { key: string, value: json(Step) })

/** Creates the topics that are missing. Each instance calls it at its start. */
export async function createTopics(client: Client): Promise<void> {
  const topics = [orders, reminders, reports, progress].map(({ name }) => ({ name, partitions: 6 }))
  for (const { error } of await client.admin().createTopics(topics))
    if (error !== undefined && error.code !== "TOPIC_ALREADY_EXISTS") throw error
}
