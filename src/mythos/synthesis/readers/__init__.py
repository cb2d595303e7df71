"""From a question to a plan: by a model, a reviewed question or the exact form."""
