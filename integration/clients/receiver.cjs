// Receives webhooks over TLS, verifies them with the specification's library, and prints each as receiver.py does.
//
// usage: receiver.cjs PORT SECRET CERTIFICATE KEY

const { readFileSync } = require("node:fs");
const { createServer } = require("node:https");
const { buffer } = require("node:stream/consumers");

const { Webhook } = require("standardwebhooks");

const [port, secret, certificate, key] = process.argv.slice(2);

createServer({ cert: readFileSync(certificate), key: readFileSync(key) }, async (request, response) => {
  const { url, headers } = request;
  const body = new Webhook(secret).verify(await buffer(request), headers);
  console.log(JSON.stringify({ to: url.slice(1), id: headers["webhook-id"], media_type: headers["content-type"], headers, body }));
  response.writeHead(204).end();
}).listen(Number(port), "127.0.0.1", () => console.log("listening"));
