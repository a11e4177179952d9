// Completes a consumer. OpenTelemetry and dd-trace wrap this function, and Sentry rewrites the source of `run`.
module.exports = ({ client }) => {
  const original = client.run
  const run = async (config) => {
    return original(config)
  }
  return Object.assign(client, { run })
}
