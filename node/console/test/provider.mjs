// A company's provider on loopback: oidc-provider, at which anybody signs in by a name alone.

import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";

import Provider from "oidc-provider";

import { SIGN_IN, port } from "./single-node.mjs";
import { ask } from "./requests.mjs";

export const SETTINGS = {
  issuer: `http://127.0.0.1:${port(5)}`,
  client: "console",
  secret: randomUUID(),
  audience: "ledger",
  access_token_issuer: "https://sts.company.example/tenant/",
  users: { robot: "trader", boss: "admin" },
};

/** The issuer of access tokens that it publishes, as AD FS does. */
export const PUBLISHED_ISSUER = "http://company.example/adfs/services/trust";

export function newKey() {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  return { privateKey, kid: randomUUID() };
}

/** Writes a token. Without a private key it is unsigned. */
export function tokenOf(claims, { privateKey, kid }) {
  const parts = [{ alg: privateKey ? "RS256" : "none", kid }, claims];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${text}.${privateKey ? sign("sha256", Buffer.from(text), privateKey).toString("base64url") : ""}`;
}

export class Company {
  /** What signs its tokens. */
  key;
  /** If set, it gets the claims of each ID token, and returns the token that is sent in its place. */
  forge;
  /** If set, it gets each request in the provider's place. */
  intercept;
  #provider;
  #server = createServer((request, answer) => (this.intercept ?? this.#provider.callback())(request, answer));

  async start() {
    this.rotate();
    // Making a key can block for seconds. An idle timeout would then close a connection just as it is reused.
    this.#server.keepAliveTimeout = 0;
    await once(this.#server.listen(port(5), "127.0.0.1"), "listening");
  }

  stop() {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** Signs with a new key from now on, and publishes no other. */
  rotate() {
    this.key = newKey();
    const { issuer, client, secret, audience } = SETTINGS;
    const api = { scope: "", audience, accessTokenFormat: "jwt" };
    this.#provider = new Provider(issuer, {
      clients: [
        { client_id: client, client_secret: secret, redirect_uris: [`${SIGN_IN}/v1/sign-in/callback`] },
        { client_id: "robot", client_secret: secret, grant_types: ["client_credentials"], response_types: [] },
      ],
      jwks: { keys: [{ ...this.key.privateKey.export({ format: "jwk" }), kid: this.key.kid }] },
      pkce: { required: () => true },
      claims: { openid: ["sub"], email: ["email"] },
      conformIdTokenClaims: false,
      findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, email: `${sub}@company.example` }) }),
      discovery: { access_token_issuer: PUBLISHED_ISSUER },
      features: {
        // Its own pages load fonts from the internet.
        rpInitiatedLogout: {
          logoutSource: (context, form) => {
            context.body = `<!doctype html>${form}<button form="op.logoutForm" name="logout" value="yes">Leave</button>`;
          },
          postLogoutSuccessSource: (context) => void (context.body = "<!doctype html><h1>Goodbye</h1>"),
        },
        devInteractions: { enabled: false },
        clientCredentials: { enabled: true },
        resourceIndicators: { getResourceServerInfo: () => api },
      },
      renderError: (context, said) => void (context.body = said),
      ttl: { AccessToken: 600, ClientCredentials: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    });
    this.#provider.use(async (context, next) => {
      if (context.path.startsWith("/interaction/")) return this.#interact(context);
      await next();
      const token = context.body?.id_token;
      if (token && this.forge)
        context.body.id_token = this.forge(JSON.parse(Buffer.from(token.split(".")[1], "base64url")));
    });
  }

  /** Returns what a program gets for its own credentials. */
  async accessToken() {
    const answer = await fetch(`${SETTINGS.issuer}/token`, {
      method: "POST",
      headers: { authorization: `Basic ${btoa(`robot:${SETTINGS.secret}`)}` },
      body: new URLSearchParams({ grant_type: "client_credentials", resource: SIGN_IN }),
    });
    return (await answer.json()).access_token;
  }

  async #interact(context) {
    const { account: accountId } = context.query;
    if (!accountId) {
      context.body = `<!doctype html><form><input name="account" aria-label="Account"><button>Continue</button></form>`;
      return;
    }
    const grant = new this.#provider.Grant({ accountId, clientId: SETTINGS.client });
    grant.addOIDCScope("openid email");
    const result = { login: { accountId }, consent: { grantId: await grant.save() } };
    context.redirect(await this.#provider.interactionResult(context.req, context.res, result));
  }
}

/** Goes through the provider as a browser would, up to the way back. Returns that address, and the cookies by then. */
export async function wayBack(account) {
  const cookies = new Map();
  const cookie = () => [...cookies].map((pair) => pair.join("=")).join("; ");
  let url = `${SIGN_IN}/v1/sign-in/provider`;
  while (!url.startsWith(`${SIGN_IN}/v1/sign-in/callback`)) {
    const query = url.includes("/interaction/") ? `?account=${account}` : "";
    const { headers, text } = await ask(url + query, { headers: { cookie: cookie() } });
    if (!headers.location) throw new Error(`${url} leads nowhere: ${text}`);
    for (const set of headers["set-cookie"] ?? []) cookies.set(...set.split(/[=;]/, 2));
    url = new URL(headers.location, url).href;
  }
  return { url, cookie: cookie() };
}
