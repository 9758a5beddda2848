// tests/checks/lint-web.sh sets NODE_PATH, because the packages are installed outside the checkout.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  { ignores: ['**/vendor/'] },
  js.configs.recommended,
  {
    languageOptions: { sourceType: 'module', globals: globals.browser },
    // The console searches users' text for control characters on purpose, to escape them.
    rules: { eqeqeq: ['error', 'smart'], 'no-control-regex': 'off', 'no-implied-eval': 'error', 'prefer-const': 'error' },
  },
];
