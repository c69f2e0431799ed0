import tseslint from "typescript-eslint";

export default tseslint.config(
  { ignores: ["**/dist", "src/api.ts", "test/program.ts"] },
  tseslint.configs.recommendedTypeChecked,
  {
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  },
  {
    // Plain JavaScript has no types to check.
    files: ["**/*.js", "**/*.mjs"],
    extends: [tseslint.configs.disableTypeChecked],
  },
);
