/** Gives `http-gateway.ts` the gateway, which it loads after the start. */
export { type LoadedGateway, loadGateway } from "../gateway/load-gateway.js"
