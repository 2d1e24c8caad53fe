name: Documentation

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

# A newer commit waits for the running deployment, so that it is published last.
concurrency:
  group: pages

jobs:
  build:
    # The workflow does nothing until GitHub Pages is turned on, so it does not fail in a fork.
    if: github.event.repository.has_pages
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - run: scripts/site.sh build

      - uses: actions/upload-pages-artifact@v5
        with:
          path: .site/html

  # Only this job may publish, and it runs none of the packages that the build installs.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
