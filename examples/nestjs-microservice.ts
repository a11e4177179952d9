/**
 * A NestJS microservice that answers requests for prices and counts sales, and a client for it.
 *
 * Nothing here is specific to Ottla. NestJS loads the package `kafkajs`, and `package.json` installs Ottla under that
 * name.
 */
import "reflect-metadata"
import { Controller, type INestMicroservice, Module } from "@nestjs/common"
import { NestFactory } from "@nestjs/core"
import {
  ClientKafka,
  EventPattern,
  MessagePattern,
  type MicroserviceOptions,
  RpcException,
  Transport,
} from "@nestjs/microservices"
import { firstValueFrom } from "rxjs"

export interface Item {
  readonly article: string
  readonly count: number
}

const centsOf = new Map([
  ["tea", 350],
  ["cake", 420],
])

@Controller()
export class ShopController {
  readonly sold = new Map<string, number>()

  @MessagePattern("shop.price")
  price({ article, count }: Item): { cents: number } {
    const cents = centsOf.get(article)
    if (cents === undefined) throw new RpcException(`there is no article ${article}`)
    return { cents: cents * count }
  }

  @EventPattern("shop.sold")
  countSale({ article, count }: Item): void {
    this.sold.set(article, (this.sold.get(article) ?? 0) + count)
  }
}

@Module({ controllers: [ShopController] })
class ShopModule {}

export async function startShop(brokers: string[]): Promise<INestMicroservice> {
  const shop = await NestFactory.createMicroservice<MicroserviceOptions>(ShopModule, {
    transport: Transport.KAFKA,
    logger: ["error", "warn"],
    options: { client: { brokers }, consumer: { groupId: "shop" }, subscribe: { fromBeginning: true } },
  })
  await shop.listen()
  return shop
}

/** Each running client needs its own partition of the topic `shop.price.reply`. */
export class ShopClient {
  readonly #kafka: ClientKafka

  constructor(brokers: string[]) {
    this.#kafka = new ClientKafka({ client: { brokers }, consumer: { groupId: "till" } })
    this.#kafka.subscribeToResponseOf("shop.price")
  }

  async price(item: Item): Promise<number> {
    const { cents } = await firstValueFrom(this.#kafka.send<{ cents: number }>("shop.price", item))
    return cents
  }

  async sell(item: Item): Promise<void> {
    await firstValueFrom(this.#kafka.emit("shop.sold", item))
  }

  close(): Promise<void> {
    return this.#kafka.close()
  }
}
