import shared from "../clients/typescript/eslint.config.js";

export default [{ ignores: ["generated/"] }, ...shared];
