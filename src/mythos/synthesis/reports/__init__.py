"""Reports: findings in prose or as answers to questions, with the workings of every figure."""
