// Completes a producer. OpenTelemetry and dd-trace wrap this function to learn its cluster.
const withSenders = require("./messageProducer.js")

module.exports = ({ client }) => {
  const { transaction } = client
  client.transaction = async () => withSenders(await transaction())
  return withSenders(client)
}
